package import GrapevineCore

/// Logs the events of a run, one aligned line per event.
///
/// A line shows the virtual time in seconds, the node, the kind of event and its details. A
/// datagram is logged when it is delivered or dropped. `docs/internals/testing.md` explains how to
/// read a trace.
package struct Trace: Sendable {
  private let write: @Sendable (String) -> Void

  /// Creates a trace that passes each line, without a newline, to `write`.
  package init(write: @escaping @Sendable (String) -> Void) {
    self.write = write
  }
}

extension Trace {
  /// Whether a datagram was delivered, or why it was dropped.
  enum Outcome: String {
    case delivered
    case lost
    case cut
    /// The datagram was larger than the path allows.
    case tooLarge = "too large"
    /// The queue of a slow link was full.
    case queueFull = "line full"
    /// The receive buffer of a paused process was full.
    case bufferFull = "buffer full"
    case noReceiver = "nobody there"
  }

  func packet(
    at time: Instant,
    from source: String,
    to target: String,
    _ bytes: [UInt8],
    _ outcome: Outcome
  ) {
    let cells = [Self.kind(of: bytes), "→ \(target)", size(bytes.count), outcome.rawValue]
    writeLine(time, source, "packet", cells)
  }

  /// Logs a stream event from the point of view of the node that causes it.
  func logStream(at time: Instant, _ node: Int, to target: String, size: Int?, _ text: String) {
    writeLine(
      time,
      Self.name(node),
      "stream",
      [text, "→ \(target)", size.map { self.size($0) } ?? ""]
    )
  }

  /// Logs a process event.
  package func process(at time: Instant, _ node: Int, _ text: String) {
    writeLine(time, Self.name(node), "process", [text])
  }

  /// Logs the start or end of a fault.
  package func logFault(at time: Instant, _ node: Int?, _ text: String) {
    writeLine(time, node.map(Self.name) ?? "", "fault", [text])
  }

  func event(_ observed: ObservedEvent) {
    let (kind, text) = Self.describe(observed.event)
    writeLine(observed.time, Self.name(observed.node), kind, [text])
  }

  /// Logs the start of a scenario phase.
  package func logScenario(at time: Instant, _ text: String) {
    writeLine(time, "", "scenario", [text])
  }

  static func name(_ node: Int) -> String { "n\(node)" }

  private func writeLine(_ time: Instant, _ node: String, _ kind: String, _ cells: [String]) {
    let micros = time.nanoseconds / 1_000
    let fraction = String(micros % 1_000_000)
    let clock =
      "\(micros / 1_000_000)." + String(repeating: "0", count: 6 - fraction.count) + fraction
    var text = String(repeating: " ", count: max(0, 11 - clock.count)) + clock
    text += "  " + Self.padded(node, 4) + "  " + Self.padded(kind, 8)
    let widths = cells.count > 1 ? [12, 8, 8, 0] : [0]
    for (cell, width) in zip(cells, widths) { text += "  " + Self.padded(cell, width) }
    while text.hasSuffix(" ") { text.removeLast() }
    write(text)
  }

  private func size(_ count: Int) -> String {
    let text = "\(count) B"
    return String(repeating: " ", count: max(0, 8 - text.count)) + text
  }

  private static func padded(_ text: String, _ width: Int) -> String {
    text + String(repeating: " ", count: max(0, width - text.count))
  }

  private static func kind(of bytes: [UInt8]) -> String {
    guard bytes.count > 3, let kind = PacketKind(rawValue: bytes[3]) else { return "unknown" }
    return "\(kind)"
  }

  private static func describe(_ event: EngineEvent) -> (kind: String, text: String) {
    switch event {
    case .member(let event): ("member", "\(event)")
    case .joining(let action): ("join", "\(action)")
    case .joinFinished(let ticket, .joined(let id)): ("join", "\(ticket.rawValue): joined \(id)")
    case .joinFinished(let ticket, .isSelf): ("join", "\(ticket.rawValue): own address")
    case .joinFinished(let ticket, .failed(let reason)): ("join", "\(ticket.rawValue): \(reason)")
    case .joinFinished(let ticket, .full(let limit)):
      ("join", "\(ticket.rawValue): the limit of \(limit) members is reached")
    case .leaveFinished(let asked, let acknowledged):
      ("leave", "\(acknowledged.count) of \(asked.count) acknowledged it")
    case .replicationFinished(let ticket, let missing):
      ("wait", "\(ticket.rawValue): " + (missing.isEmpty ? "replicated" : "missing \(missing)"))
    case .replicationUnheard(let ticket): ("wait", "\(ticket.rawValue): nobody was reached")
    case .reachabilityChecked(let ticket, let found): ("reach", "\(ticket.rawValue): \(found)")
    case .answersByStreamOnly(let id): ("verdict", "\(id) answers by stream only")
    case .wasPaused(let duration): ("process", "notices that it did not run for \(duration)")
    case .superseded(let id, let endpoint): ("name", "gives its name up to \(id) at \(endpoint)")
    case .generationRaised(let id): ("name", "is now \(id)")
    case .message(let event): ("message", "\(event)")
    case .detail(let detail): ("detail", "\(detail)")
    case .lockQueued(let id): ("lock", "waits for the holder of \(id.rawValue)")
    case .lockGranted(let id, let epoch): ("lock", "holds \(id.rawValue) with epoch \(epoch)")
    case .lockLost(let id, let loss): ("lock", "lost \(id.rawValue): \(loss.rawValue)")
    case .peerChanged(let id): ("peer", "\(id) changed its role, locks or address")
    case .moved(let address): ("address", "is now \(address)")
    case .addressShared(let id, let address): ("address", "\(id) also has \(address)")
    case .heardButNotReached(let id, let address, let source):
      ("address", "\(id) sends from \(source) but does not answer at \(address)")
    case .mute(let isMute): ("mute", isMute ? "no member answers" : "a member answers again")
    case .stateRefused(let id, let limit): ("limit", "refuses state of \(id): \(limit)")
    }
  }
}

// MARK: Fault descriptions
extension Trace {
  static func summary(_ rule: LinkRule?) -> String {
    guard let rule else { return "default conditions" }
    var parts: [String] = []
    if rule.rejectsStreams { parts.append("rejects connections") }
    if rule.dropsStreams { parts.append("drops connections") }
    if rule.dropsFullSegments { parts.append("drops full segments") }
    if let latency = rule.latency { parts.append("latency \(latency)") }
    if let loss = rule.loss { parts.append("loss \(loss)") }
    if let limit = rule.datagramSizeLimit { parts.append("datagrams up to \(limit) B") }
    if let rate = rule.bandwidth { parts.append("\(rate) B/s") }
    return parts.isEmpty ? "default conditions" : parts.joined(separator: ", ")
  }

  static func summary(_ conditions: NetworkConditions) -> String {
    var parts = ["latency \(conditions.latency)", "loss \(conditions.loss)"]
    if conditions.duplication != .never { parts.append("duplicates \(conditions.duplication)") }
    if conditions.reordering != .never {
      parts.append("delays \(conditions.reordering) by up to \(conditions.reorderingDelay)")
    }
    if conditions.datagramSizeLimit < 65_507 {
      parts.append("datagrams up to \(conditions.datagramSizeLimit) B")
    }
    if let rate = conditions.nodeBandwidth { parts.append("\(rate) B/s per node") }
    if let rate = conditions.linkBandwidth { parts.append("\(rate) B/s per link") }
    return parts.joined(separator: ", ")
  }
}
