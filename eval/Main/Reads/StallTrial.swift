internal import EvalScenarios
internal import Glibc
internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineTransport

/// Takes many keys through their life on two real nodes, and times the reads that run meanwhile.
struct StallTrial {
  /// The steps, each of which builds on the one before.
  enum Work: String, CaseIterable {
    case writing, joining, expiring, compacting, scraping

    var title: String {
      switch self {
      case .writing: "the keys are set and overwritten"
      case .joining: "a new node with a view gets them"
      case .expiring: "they all expire together"
      case .compacting: "their tombstones are dropped"
      case .scraping: "the metrics are read"
      }
    }
  }

  private let keys: [String]
  private let owner: Node
  private let joiner: Node
  /// The node with many members.
  private let crowded: Node
  /// A time in which any step ends.
  private let lifetime: Duration

  init(keyCount: Int, memberCount: Int) throws {
    keys = (0..<keyCount).map { "session/\($0)" }
    lifetime = .seconds(1) + .microseconds(10 * keyCount)
    var configuration = Node.Configuration(bind: "127.0.0.1:0")
    (configuration.logSink, configuration.gossip.tombstoneAge) = (nil, lifetime)
    (configuration.gossip.interval, configuration.gossip.compactThreshold) = (.milliseconds(100), 1)
    (owner, joiner) = (try Node(configuration), try Node(configuration))
    crowded = try Read.makeNode(memberCount: memberCount)
  }

  func longestWait(during work: Work) throws -> Duration {
    switch work {
    case .writing: return try longestWait(at: [owner], during: write)
    case .joining:
      let view = joiner.view(withPrefix: ClusterKey<[UInt8]>("session/"))
      Benchmark.blackHole(view.current.count)
      defer { withExtendedLifetime(view) {} }
      return try longestWait(at: [owner, joiner]) {
        Task { [owner, joiner] in try await joiner.join([owner.address.description]) }
        try waitUntilBoth { $0.entries == keys.count }
      }
    case .expiring:
      let entries = owner.localMember.entries
      try owner.update(entries.map { .set(key: $0.key, value: $0.value, timeToLive: lifetime) })
      return try longestWait(at: [owner, joiner]) { try waitUntilBoth { $0.entries == 0 } }
    case .compacting:
      return try longestWait(at: [owner, joiner]) { try waitUntilBoth { $0.tombstones == 0 } }
    case .scraping:
      return try longestWait(at: [crowded]) {
        Benchmark.loop(50) { _ in crowded.metrics.peers.count }
      }
    }
  }

  private func write() throws {
    var random = Xoshiro256(seed: 1)
    let padding = String(repeating: "x", count: 90)
    for step in 0..<3 * keys.count {
      let key = keys[step < keys.count ? step : random.index(keys.count)]
      try owner.set(key, "\(padding) \(step)", timeToLive: .seconds(3_600))
      // A thread that writes without any pause would keep the lock for itself.
      if step % 32 == 0 { usleep(50) }
    }
  }

  private func waitUntilBoth(_ isDone: (StateCounts) -> Bool) throws {
    let deadline = ContinuousClock.now + lifetime * 30
    while !isDone(joiner.metrics.entries) || !isDone(owner.metrics.entries) {
      guard .now < deadline else { throw CommandError("the two nodes don't agree in time") }
      usleep(100_000)
    }
  }

  private func longestWait(at nodes: [Node], during work: () throws -> Void) throws -> Duration {
    let state: Locked<(longest: Duration, isDone: Bool)> = Locked((.zero, false))
    let reader = try NativeThread(name: "reader") {
      while !state.withLock({ $0.isDone }) {
        for node in nodes {
          let used = processorTime(of: 0)
          let time = ContinuousClock().measure { _ = node.value(of: "role", member: node.name) }
          let wait = min(time, processorTime(of: 0) - used)
          state.withLock { $0.longest = max($0.longest, wait) }
        }
        usleep(200)
      }
    }
    let result = Result(catching: work)
    state.withLock { $0.isDone = true }
    reader.join()
    try result.get()
    return state.withLock { $0.longest }
  }
}
