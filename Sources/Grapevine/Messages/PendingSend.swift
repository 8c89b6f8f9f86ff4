import GrapevineCore
import GrapevineTransport

/// A message in the queues of receivers, whose sender waits until one of them takes it.
final class PendingSend: Sendable {
  let call: IncomingCall
  private let state = Locked((holderCount: 0, isTaken: false))

  init(_ call: IncomingCall) {
    self.call = call
  }

  func hold(_ count: Int) {
    state.withLock { $0.holderCount += count }
  }

  /// Notes that a receiver has ended; says whether none will take the message.
  func release() -> Bool {
    state.withLock { state in
      state.holderCount -= 1
      return state.holderCount == 0
    }
  }

  /// Takes the message and tells its sender; false if its timeout expired in the queues.
  func take(telling router: MessageRouter) -> Bool {
    let isInTime = MonotonicClock.now() < call.deadline
    let wasTaken = state.withLock { state in
      defer { state.isTaken = state.isTaken || isInTime }
      return state.isTaken
    }
    if isInTime, !wasTaken { router.respond(.taken, to: call) }
    return isInTime || wasTaken
  }
}
