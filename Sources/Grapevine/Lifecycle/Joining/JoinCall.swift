import GrapevineCore
import GrapevineTransport

/// Runs one call of `join`: tries all addresses concurrently, and decides when the call returns.
///
/// Attempts that are still running when the call returns continue in the background. They don't
/// retain the node, and they end when the node leaves, closes or is deallocated.
struct JoinCall: Sendable {
  let addresses: [String]
  let timeout: Duration?
  let runtime: NodeRuntime
  let hub: NodeHub
  let loop: Node.Loop
  let seedRefresher: SeedRefresher
  let log: NodeLog

  /// The result of a child task; the `Int` is the index of the address.
  private enum Step: Sendable {
    case resolved(Int, [Endpoint])
    case failed(Int, AddressFailure.Reason)
    case tried(Int, Endpoint, JoinOutcome)
    /// The timeout, or the grace period after the first success, has expired.
    case timerFired
  }
}

extension JoinCall {
  /// Returns the results for each address as soon as the caller can stop waiting.
  ///
  /// Cancelling the task cancels all attempts.
  func run() async -> [JoinAttempt] {
    let result = Promise<[JoinAttempt]>()
    let task = Task { await tryAll(result) }
    return await result.value { task.cancel() }
  }

  private func tryAll(_ result: Promise<[JoinAttempt]>) async {
    var attempts = addresses.map(JoinAttempt.init)
    var hasReturned = false
    var isLate = false
    await withTaskGroup(of: Step.self) { group in
      for index in addresses.indices { group.addTask { await resolve(index) } }
      if let timeout { group.addTask { await wait(timeout) } }
      var pendingCount = addresses.count
      while pendingCount > 0, let step = await group.next() {
        let hadJoined = attempts.contains { !$0.joined.isEmpty }
        switch step {
        case .resolved(let index, let endpoints):
          pendingCount += endpoints.count - 1
          for endpoint in endpoints {
            group.addTask { .tried(index, endpoint, await join(endpoint)) }
          }
        case .failed(let index, let reason):
          pendingCount -= 1
          attempts[index].recordFailure(nil, reason)
          if hasReturned { logLastFailure(of: attempts[index]) }
        case .tried(let index, let endpoint, let outcome):
          pendingCount -= 1
          attempts[index].add(outcome, of: endpoint, isLate: isLate || Task.isCancelled)
          if case .joined = outcome {
            if !hadJoined { group.addTask { await wait(Node.joinGracePeriod) } }
          } else if hasReturned, outcome != .isSelf {
            logLastFailure(of: attempts[index])
          }
        case .timerFired where hadJoined:
          result.fulfill(attempts)
          hasReturned = true
        case .timerFired:
          isLate = true
          group.cancelAll()
        }
      }
      // Only timers can still be running.
      group.cancelAll()
    }
    result.fulfill(attempts)
  }

  /// Logs a failure that occurred after `join` returned, unless the node is leaving or closed.
  private func logLastFailure(of attempt: JoinAttempt) {
    guard !hub.isClosed, !hub.isLeaving, let failure = attempt.failures.last else { return }
    log.write(.warning, failure)
  }

  private func wait(_ time: Duration) async -> Step {
    await loop.sleep(for: time)
    return .timerFired
  }

  private func resolve(_ index: Int) async -> Step {
    switch PeerAddress(addresses[index], defaultPort: runtime.boundEndpoint.port) {
    case nil: return .failed(index, .malformed(rule: PeerAddress.rule))
    case .endpoint(let endpoint)?: return .resolved(index, [endpoint])
    case .host(let host, let port)?:
      do {
        let endpoints = try await loop.resolver.resolve(host, port: port)
        seedRefresher.recordResolved(endpoints, of: .host(host, port: port))
        return .resolved(index, endpoints)
      } catch {
        let isLate = error.reason == .cancelled
        return .failed(index, isLate ? .deadlinePassed : .unresolved("\(error)"))
      }
    }
  }

  private func join(_ endpoint: Endpoint) async -> JoinOutcome {
    guard endpoint != runtime.boundEndpoint else { return .isSelf }
    let event = try? await hub.requests.awaitResult(from: runtime) { engine, now in
      .join(engine.join(endpoint, now: now))
    }
    guard case .joinFinished(_, let outcome)? = event else { return .failed(.closed) }
    return outcome
  }
}
