/// Decides whether this node is *mute*: it hears the members, but none of them hears it.
///
/// Such a node would never notice that it is down for the others. So after a refutation, it pings a
/// few members until any answer arrives.
struct MuteCheck: Sendable {
  private(set) var isMute: Bool = false
  private(set) var dueAt: Instant = .never
  private var startedAt: Instant = .never
  /// Whether the next attempt also uses streams, in case only UDP is failing.
  private var usesStreams: Bool = false

  /// The number of intervals without an answer after which the node is mute.
  private static var timeout: Int { 8 }
  /// The number of intervals between the attempts of a mute node.
  private static var retryDelay: Int { 2 }

  /// Whether the first attempts have had no answer.
  func isOverdue(_ node: borrowing LocalNode) -> Bool {
    node.clock.since(startedAt) >= (Self.timeout * node.interval).half
  }

  mutating func begin(now: Instant) {
    if startedAt == .never { (startedAt, dueAt) = (now, now) }
  }

  /// Ends the check, because a member has answered this node.
  mutating func end(_ node: inout LocalNode) {
    guard startedAt != .never else { return }
    if isMute { node.emit(.mute(false)) }
    self = MuteCheck()
  }

  mutating func advance(_ node: inout LocalNode) {
    guard dueAt <= node.clock else { return }
    let targets = node.phase == .active ? Self.targets(&node) : []
    guard !targets.isEmpty else { return end(&node) }
    let timeout = max(2 * node.responseTimeout, Self.timeout * node.interval)
    if !isMute, node.clock.since(startedAt) >= timeout {
      isMute = true
      node.emit(.mute(true))
    }
    dueAt = node.clock.advanced(by: (isMute ? Self.retryDelay : 1) * node.interval)
    for slot in targets {
      node.ping(slot, node.nextSequence())
      let asked = node.streams.filter { $0.owner == .muteCheck }.map(\.peer)
      guard usesStreams, asked.count < node.configuration.verificationLimit,
        !asked.contains(node.members.key(inSlot: slot))
      else { continue }
      node.open(.ping, to: slot, for: .muteCheck, deadline: node.clock.advanced(by: timeout.half))
    }
    usesStreams.toggle()
  }

  /// Postpones the verdict by the length of a process pause.
  mutating func shift(by length: TimeAmount) { startedAt = startedAt.advanced(by: length) }

  /// Returns the member heard last and a few random ones, or down members if no peer is live.
  private static func targets(_ node: inout LocalNode) -> [Int] {
    let count = node.configuration.verificationLimit
    let heard = node.members.recentlyHeard(since: .zero).suffix(1)
    let live = heard + node.randomLiveMembers(count).filter { !heard.contains($0) }
    guard live.isEmpty else { return Array(live.prefix(count)) }
    var down = node.members.departed.filter(node.members.isDown)
    node.random.shuffle(&down)
    return Array(down.prefix(count))
  }
}
