import GrapevineCore
import Synchronization

/// Lets the calls and responses of tasks that run one after the other share packets.
///
/// A lone message leaves at once. It waits only while other callers or handlers are ready to run.
final class Batcher: Sendable {
  /// The tasks that the node has started or resumed, and that still wait for a thread.
  private let readyCount: Atomic<Int> = Atomic(0)

  func changeReadyCount(by difference: Int) { readyCount.add(difference, ordering: .relaxed) }

  /// Call this under the engine's lock, before a call or a response.
  func prepare(_ engine: inout Engine, of runtime: NodeRuntime, now: Instant) {
    guard readyCount.load(ordering: .relaxed) > 1, engine.beginBatch(now: now) else { return }
    // This task lines up behind those that are ready.
    Task { runtime.withEngine { $0.endBatch(now: $1) } }
  }
}
