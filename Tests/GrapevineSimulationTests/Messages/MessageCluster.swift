import GrapevineCore
import GrapevineSimulation
import Testing

/// A simulated cluster whose nodes record their messages and echo the payload of each question.
final class MessageCluster {
  let simulation: Simulation
  /// The broadcasts that each node received, in order; `-3` stands for three missed broadcasts.
  private(set) var texts: [Int: [String]] = [:]
  private(set) var calls: [IncomingCall] = []
  private(set) var answers: [ClusterMessage] = []
  private(set) var failures: [ClusterMessage.Failure] = []
  private(set) var progressCount = 0

  init(
    _ count: Int,
    seed: UInt64 = 1,
    _ adjust: (inout GossipConfiguration) -> Void = { _ in }
  ) throws {
    var configuration = GossipConfiguration()
    adjust(&configuration)
    try configuration.validate()
    simulation = .cluster(count, seed: seed, configuration: configuration)
    simulation.checksFalsePositives = false
    simulation.eventHandler = { [unowned self] in handle($0.event, at: $0.node) }
    try run(for: .seconds(2))
  }

  subscript(node: Int) -> [String] { texts[node] ?? [] }

  func metrics(_ node: Int) -> ClusterMessage.Metrics { simulation.engine(at: node).messageMetrics }

  func broadcast(_ texts: [String], on topic: String = "t", by node: Int = 0) throws {
    for text in texts {
      try simulation.mutate(node) { try $0.broadcast(text.payloadBytes, on: topic, now: $1) }
    }
  }

  func ask(_ text: String, of nodes: [Int], on topic: String = "t", by node: Int = 0) throws {
    try call(.ask, text, to: nodes, on: topic, by: node)
  }

  @discardableResult
  func call(
    _ kind: CallMessage.Kind,
    _ text: String,
    to nodes: [Int],
    on topic: String = "t",
    by node: Int = 0,
    timeout: Duration = .seconds(20),
    context: [UInt8] = []
  ) throws -> CallID {
    let names = nodes.map { "node-\($0)" }
    return try simulation.mutate(node) {
      try $0.call(
        kind,
        text.payloadBytes,
        on: topic,
        to: names,
        deadline: $1 + timeout,
        context: context,
        now: $1
      ).id
    }
  }

  func run(for time: Duration) throws { try simulation.run(for: time) }

  func run(
    atMost time: Duration,
    sourceLocation: SourceLocation = #_sourceLocation,
    until isDone: () -> Bool
  ) throws {
    let end = try simulation.run(deadline: simulation.now + time) { _, _ in !isDone() }
    try #require(end != nil, "not within \(time)", sourceLocation: sourceLocation)
  }

  private func handle(_ event: EngineEvent, at node: Int) {
    guard case .message(let event) = event else { return }
    switch event {
    case .broadcast(let message): texts[node, default: []].append(message.text)
    case .missed(let count, _, _): texts[node, default: []].append("-\(count)")
    case .progress: progressCount += 1
    case .call(let call):
      calls.append(call)
      simulation.respond(to: call, at: node) {
        call.isQuestion ? .answer(call.message.payload) : .accepted
      }
    case .outcome(_, .success(let answer)): answers.append(answer)
    case .outcome(_, .failure(let failure)): failures.append(failure)
    }
  }

  static func numbers(_ range: Range<Int>) -> [String] { range.map(String.init) }

  static func text(size: Int) -> String {
    String(
      decoding: String(repeating: "abcdefg", count: size / 7 + 1).utf8.prefix(size),
      as: UTF8.self
    )
  }
}
