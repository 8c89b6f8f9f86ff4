import GrapevineCore
import GrapevineTransport

/// Carries out the engine's ``JoinAction``s: resolves names, calls the `seeds` closure, logs, and
/// passes the results of calls to their tasks.
final class JoinDriver: Sendable {
  /// What a call's task has yet to read.
  private typealias Reports = (progress: [JoinProgress], result: JoinResult?)

  /// Tasks that wait for a call, or for the end of the first contact.
  let waiters: Waiters = Waiters()
  private let reports: Locked<[JoinTicket: Reports]> = Locked([:])
  /// The node's runtime, while it runs.
  private let runtime: Locked<NodeRuntime?> = Locked(nil)
  private let seeds: (@Sendable () -> [String])?
  private let resolver: Resolver
  private let log: NodeLog

  init(seeds: (@Sendable () -> [String])?, resolver: Resolver, log: NodeLog) {
    (self.seeds, self.resolver, self.log) = (seeds, resolver, log)
  }

  func start(_ runtime: NodeRuntime) { self.runtime.withLock { $0 = runtime } }

  func stop() {
    _ = runtime.withLock { $0.take() }
    waiters.wake()
  }

  /// Queues the reports of calls in order; call this under the engine's lock.
  func collect(_ action: JoinAction) {
    if case .report(let progress, let call) = action {
      reports.withLock { $0[call, default: ([], nil)].progress.append(progress) }
    } else if case .finish(let result, let call) = action {
      reports.withLock { $0[call, default: ([], nil)].result = result }
    }
  }

  /// Carries out an action; call this outside all locks.
  func perform(_ action: JoinAction) {
    switch action {
    case .listSeeds: listSeeds()
    case .lookUp(let host, let port): lookUp(host, port: port)
    case .report, .finish, .endFirstContact: waiters.wake()
    case .logFailure(let failure, let isWarning): log.write(isWarning ? .warning : .debug, failure)
    case .warnOfMalformedSeed(let text, let reason):
      let fields: KeyValuePairs = ["seed": text, "reason": reason]
      log.report(.init(.seed, text), .stuck, .warning, "a seed is not an address", fields)
    case .warnOfUnresolvedName(let host, let reason, let isRepeated):
      log.report(
        .init(.seed, host),
        .lasting,
        isRepeated ? .debug : .warning,
        "a name does not resolve",
        ["reason": reason]
      )
    case .endSeedWarnings(let faulty):
      log.problems.end { $0.kind == .seed && !faulty.contains($0.subject) }
    case .warnAlone(let failures, let isRepeated): log.reportAlone(failures, logs: !isRepeated)
    case .warnOfSearch(let obstacle, let failures):
      log.report(
        .init(.alone),
        .lasting,
        .warning,
        "this node waits until it has found its cluster",
        ["reason": ([obstacle.rawValue] + failures.map(\.description)).joined(separator: "; ")]
      ) { engine, _ in engine.searchObstacle != nil }
    }
  }

  /// Runs one call to its end, and passes each step of its progress to `report`.
  func join(
    _ addresses: [String],
    _ mode: JoinMode,
    timeout: Duration?,
    report: (JoinProgress) -> Void = { _ in }
  ) async -> JoinResult {
    guard let call = withEngine({ $0.beginJoinCall(addresses, mode, timeout: timeout, now: $1) })
    else { return .ended }
    var hasStopped: Bool { runtime.withLock { $0 == nil } }
    while true {
      await waiters.wait(for: reports.withLock { $0[call] != nil } || hasStopped)
      if Task.isCancelled { withEngine { $0.cancelJoinCall(call, now: $1) } }
      let unread = reports.withLock { $0.removeValue(forKey: call) }
      for progress in unread?.progress ?? [] { report(progress) }
      if let result = unread?.result { return result }
      if hasStopped { return .ended }
    }
  }

  private func lookUp(_ host: String, port: UInt16) {
    resolver.resolve(host, port: port) { result in
      let answer: LookUpAnswer =
        switch result {
        case .success(let endpoints): .found(endpoints)
        case .failure(let error): .failed(reason: "\(error)")
        }
      self.withEngine { $0.didLookUp(.host(host, port: port), answer, now: $1) }
    }
  }

  /// Calls the `seeds` closure on a thread of its own, because it may block.
  private func listSeeds() {
    do {
      try NativeThread.start(name: "grapevine-seeds") {
        let addresses = self.seeds?() ?? []
        self.withEngine { $0.didListSeeds(addresses, now: $1) }
      }
    } catch {
      log.write(.error, "could not start the thread that resolves seeds", ["reason": "\(error)"])
      withEngine { $0.didListSeeds([], now: $1) }
    }
  }

  /// Gives the engine an input; returns nil if the node has stopped.
  @discardableResult
  private func withEngine<Value>(_ body: (inout Engine, Instant) -> Value) -> Value? {
    runtime.withLock { $0 }?.withEngine(body)
  }
}
