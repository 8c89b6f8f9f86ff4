import Foundation
import GrapevineEtcd
import Synchronization

let environment = ProcessInfo.processInfo.environment

struct Failure: Error, Equatable, CustomStringConvertible {
  let description: String

  init(_ description: String) { self.description = description }
}

/// Waits until `condition` is true; throws after two minutes.
func eventually(
  _ what: @autoclosure () -> String,
  every interval: Duration = .milliseconds(20),
  _ condition: () async throws -> Bool
) async throws {
  let deadline = ContinuousClock.now + .seconds(120)
  while try await !condition() {
    guard .now < deadline else { throw Failure("timed out waiting until \(what())") }
    try await Task.sleep(for: interval)
  }
}

/// A call of `acquire` that runs in its own task.
final class Caller: Sendable {
  private final class Callbacks: Sendable {
    let counts = Mutex((queued: 0, granted: 0, lost: 0))
  }

  let task: Task<UInt64, any Error>
  private let callbacks = Callbacks()

  init(_ store: EtcdLockStore, _ key: String = "key") {
    task = Task { [callbacks] in
      let epoch = try await store.acquire(key) {
        callbacks.counts.withLock { $0.queued += 1 }
      } onLoss: {
        callbacks.counts.withLock { $0.lost += 1 }
      }
      callbacks.counts.withLock { $0.granted += 1 }
      return epoch
    }
  }

  deinit { task.cancel() }

  var isGranted: Bool { callbacks.counts.withLock { $0.granted > 0 } }
  var lossCount: Int { callbacks.counts.withLock { $0.lost } }

  var epoch: UInt64 {
    get async throws {
      try await withTaskCancellationHandler {
        try await task.value
      } onCancel: {
        task.cancel()
      }
    }
  }

  func queued() async throws -> Caller {
    try await eventually("the caller is queued") { callbacks.counts.withLock { $0.queued == 1 } }
    return self
  }

  func granted() async throws -> Caller {
    _ = try await epoch
    return self
  }

  func waitForLoss() async throws { try await eventually("the lock is lost") { lossCount == 1 } }
}

/// Connects a store whose lease outlasts every test, so that no test passes because a lease
/// expired.
func connect(
  _ endpoints: String...,
  adjust: (inout EtcdLockStore.Configuration) -> Void = { _ in }
) async throws -> EtcdLockStore {
  var configuration = EtcdLockStore.Configuration(endpoints: endpoints, prefix: "locks")
  configuration.leaseDuration = .seconds(3_600)
  configuration.connectTimeout = .seconds(120)
  if environment["VERBOSE"] == nil { configuration.logSink = nil }
  adjust(&configuration)
  return try await EtcdLockStore(configuration)
}
