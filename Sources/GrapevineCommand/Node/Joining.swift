internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

/// Tries addresses again and again, all side by side, until one answers or the time is over.
struct Joining: Sendable {
  let node: Node
  let addresses: [String]
  let limit: Duration
  let report: @Sendable (NodeMessage) async -> Void

  enum Outcome: Sendable {
    /// The node has company: by one of the addresses, or since another joined it.
    case connected
    /// One of the addresses is the node's own, and no other node answered: it is the first one.
    case alone([AddressFailure])
    case failed([AddressFailure])
    /// The node left, was closed or lost its name meanwhile.
    case ended
  }

  private static let pause: Duration = .milliseconds(500)
}

extension Joining {
  /// With `untilFirstAnswer`, addresses that haven't answered by then are given up.
  func run(untilFirstAnswer: Bool = false) async -> Outcome {
    let deadline = MachineClock.now + limit
    let results = await withTaskGroup(of: JoinAttempt?.self) { group in
      for address in addresses { group.addTask { await join(address, until: deadline) } }
      var results: [JoinAttempt?] = []
      for await result in group {
        results.append(result)
        if untilFirstAnswer, result?.joined.isEmpty == false { break }
      }
      group.cancelAll()
      return results
    }
    let attempts = results.compactMap(\.self)
    guard attempts.count == results.count else { return .ended }
    let failures = attempts.filter(\.joined.isEmpty).flatMap(\.failures)
    if hasCompany || !attempts.allSatisfy(\.joined.isEmpty) {
      if !failures.isEmpty { await report(.line(SessionLine("unreached", failures))) }
      return .connected
    }
    return attempts.showFirstNode ? .alone(failures) : .failed(failures)
  }

  private var hasCompany: Bool { node.liveMemberCount > 1 }

  /// Tries an address until a node there is joined, the time is over, or no further try can bring
  /// anything; returns what came of the last whole try, nil if the node has left or is closed.
  private func join(_ address: String, until deadline: Instant) async -> JoinAttempt? {
    var former: JoinAttempt?
    while true {
      let left = deadline.passed(since: MachineClock.now)
      guard let attempts = try? await node.tryToJoin([address], timeout: left),
        let attempt = attempts.first, !hasEnded
      else { return nil }
      guard attempt.joined.isEmpty else {
        await report(.connected(attempts.joinedNames))
        return attempt
      }
      // A try that the deadline cut short may not even have found the node itself.
      if let former, MachineClock.now >= deadline { return former }
      // A name can lead to the node itself and to others that have yet to start.
      guard !attempt.failures.isEmpty else { return attempt }
      // Once the node is connected it is told of all others.
      if hasCompany || MachineClock.now + Self.pause >= deadline { return attempt }
      if former == nil { await report(.waiting(attempt.failures)) }
      former = attempt
      try? await Task.sleep(for: Self.pause)
    }
  }

  private var hasEnded: Bool {
    Task.isCancelled || node.status != .active
  }
}
