#if Etcd
  /// The state of one key in a lock's queue: waiting, holding the lock, or ended.
  final class Claim: Sendable {
    private struct State {
      var hold: (epoch: UInt64, onLoss: @Sendable () -> Void)?
      var needsCheck = false
      var hasEnded = false
    }

    let key: Key
    let queue: Key
    private let state = Watched(State())

    init(key: Key, queue: Key) {
      self.key = key
      self.queue = queue
    }

    /// The fencing token; nil unless the claim holds the lock.
    var epoch: UInt64? { state.read { $0.hold?.epoch } }

    /// Records that the claim holds the lock; returns false if the claim has already ended.
    func hold(epoch: UInt64, onLoss: @escaping @Sendable () -> Void) -> Bool {
      state.update { state in
        if !state.hasEnded { state.hold = (epoch, onLoss) }
        return !state.hasEnded
      }
    }

    func release() { _ = end() }

    /// Ends the claim, and calls `onLoss` if it held the lock.
    func lose() { end()?() }

    /// Records that the queue may have changed, which wakes ``waitForChange()``.
    func requestCheck() { state.update { $0.needsCheck = true } }

    /// Waits until the queue may have changed; returns false if the claim ends or the task is
    /// cancelled.
    func waitForChange() async -> Bool {
      await state.wait { $0.needsCheck || $0.hasEnded }
      return state.update { state in
        state.needsCheck = false
        return !state.hasEnded && !Task.isCancelled
      }
    }

    private func end() -> (@Sendable () -> Void)? {
      state.update { state in
        state.hasEnded = true
        return state.hold.take()?.onLoss
      }
    }
  }
#endif
