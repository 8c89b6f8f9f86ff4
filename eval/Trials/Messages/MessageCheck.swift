package import GrapevineSimulation
package import GrapevineCore

/// Checks the messages that nodes receive against the messages that a ``MessageTrial`` sent.
///
/// The check recognizes only the payloads that it generates itself. It trusts an engine only to
/// report when the node first learned of another member.
package final class MessageCheck: Guarantee {
  package static var name: String { "messages" }
  package static var guarantee: String {
    "no message arrives twice, changed or out of order, no broadcast is missing without being "
      + "counted, and each recipient of a call has one outcome"
  }

  /// One instance of a node.
  private final class Process {
    var joinedAt = Instant.never
    /// For each topic, the send time and payload of each broadcast.
    var broadcasts = [[(time: Instant, payload: [UInt8])]](repeating: [], count: topics.count)
    var cursors: [Source: Cursor] = [:]
    var receivedCalls: Set<CallID> = []
  }

  private struct Source: Hashable {
    let process: Int
    let topic: Int
  }

  private struct Cursor {
    /// The next expected message number, or nil before the first message.
    var next: Int?
    /// The number of messages reported as missed since the last received one.
    var missed = 0
  }

  package static let topics = ["a", "cache", String(repeating: "é", count: 50)]
  /// Whether missing a broadcast from a live sender is a violation.
  package var forbidsMisses = false

  private let simulation: Simulation
  private var processes: [Process] = []
  private var current = PerNode<Int>()
  private var processIndices: [MemberID: Int] = [:]
  private var calls: [CallID: (payload: [UInt8], waiting: [MemberID])] = [:]

  package init(_ simulation: Simulation) { self.simulation = simulation }

  package func didStart(_ node: Int) {
    current.reset(node, processes.count)
    processIndices[simulation.engine(at: node).localID] = processes.count
    processes.append(Process())
  }

  /// Returns the payload for a node's next broadcast: a sequence number and `size` patterned bytes.
  package func payload(of node: Int, topic: Int, size: Int) -> [UInt8] {
    let number = processes[current[node]].broadcasts[topic].count
    var bytes: [UInt8] = []
    bytes.appendFixed(UInt64(number), size: 4)
    return bytes + (0..<size).map { UInt8(($0 + number + node) % 251) }
  }

  package func recordBroadcast(_ payload: [UInt8], by node: Int, topic: Int) {
    processes[current[node]].broadcasts[topic].append((simulation.now, payload))
  }

  /// Records a call, which each recipient answers by echoing its payload.
  package func recordCall(_ id: CallID, _ payload: [UInt8], to members: [MemberID]) {
    calls[id] = (payload, members)
  }

  package func isOpen(_ call: CallID) -> Bool { calls[call]?.waiting.isEmpty == false }

  package func didEmit(_ event: EngineEvent, by node: Int) {
    let process = processes[current[node]]
    switch event {
    case .member(.joined): process.joinedAt = min(process.joinedAt, simulation.now)
    case .generationRaised(let id): processIndices[id] = current[node]
    case .message(.broadcast(let message)): verifyBroadcast(message, at: node)
    case .message(.missed(let count, let topic, let sender)):
      guard let source = source(sender, topic, at: node) else { return }
      process.cursors[source, default: Cursor()].missed += count
      if forbidsMisses, isMember(source.process) { fail(node, "missed \(count) of \(sender)") }
    case .message(.call(let call)):
      if !process.receivedCalls.insert(call.id).inserted { fail(node, "got \(call.message) twice") }
      if call.message.payload != calls[call.id]?.payload { fail(node, "got a changed call") }
    case .message(.outcome(let id, .success(let answer))):
      if answer.payload != calls[id]?.payload { fail(node, "got a changed answer: \(answer)") }
      recordOutcome(id, for: answer.sender, at: node)
    case .message(.outcome(let id, .failure(let failure))):
      recordOutcome(id, for: failure.member, at: node)
    default: break
    }
  }

  /// Finds a live node that lags behind the others.
  ///
  /// A node lags if another node has received a broadcast that this node has neither received nor
  /// reported as missed.
  package func firstLaggingNode() -> (node: Int, detail: String)? {
    for process in processes.indices {
      for topic in Self.topics.indices {
        let source = Source(process: process, topic: topic)
        let cursors = simulation.liveNodes.map { processes[current[$0]].cursors[source] }
        let end = cursors.compactMap { $0?.next }.max() ?? 0
        for (node, cursor) in zip(simulation.liveNodes, cursors) {
          let reached = (cursor?.next ?? firstExpected(source, to: node)) + (cursor?.missed ?? 0)
          if reached < end { return (node, "has \(reached) of \(end) broadcasts of \(source)") }
        }
      }
    }
    return nil
  }

  private func fail(_ node: Int, _ detail: String) { simulation.fail(Self.self, node, detail) }

  private func verifyBroadcast(_ message: ClusterMessage, at node: Int) {
    guard let source = source(message.sender, message.topic, at: node) else { return }
    let sent = processes[source.process].broadcasts[source.topic]
    let number = message.payload.prefix(4).reversed().reduce(0) { $0 << 8 | Int($1) }
    guard number < sent.count, sent[number].payload == message.payload else {
      return fail(node, "got \(message), which was never sent")
    }
    let cursor = processes[current[node]].cursors[source] ?? Cursor()
    let expected = (cursor.next ?? firstExpected(source, to: node)) + cursor.missed
    // A new member may also receive broadcasts from before it joined.
    if cursor.next == nil ? number > expected : number != expected {
      fail(node, "got broadcast \(number) in place of \(expected): \(message)")
    }
    processes[current[node]].cursors[source] = Cursor(next: number + 1)
  }

  private func recordOutcome(_ id: CallID, for member: MemberID, at node: Int) {
    guard let index = calls[id]?.waiting.firstIndex(of: member) else {
      return fail(node, "reported an outcome of \(member), for which it doesn't wait")
    }
    calls[id]?.waiting.remove(at: index)
  }

  private func source(_ sender: MemberID, _ topic: String, at node: Int) -> Source? {
    guard let process = processIndices[sender], let topic = Self.topics.firstIndex(of: topic) else {
      fail(node, "reported a broadcast of \(sender) on “\(topic)”, where none was sent")
      return nil
    }
    return Source(process: process, topic: topic)
  }

  /// Returns the number of the first broadcast that was sent after the node joined.
  private func firstExpected(_ source: Source, to node: Int) -> Int {
    let joinedAt = processes[current[node]].joinedAt
    return processes[source.process].broadcasts[source.topic].count { $0.time < joinedAt }
  }

  private func isMember(_ process: Int) -> Bool {
    simulation.nodeIndices.contains { current[$0] == process && simulation.isMember($0) }
  }
}
