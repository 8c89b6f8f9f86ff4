import GrapevineCore
import GrapevineTransport

/// Tells the engine how many broadcasts the node's receivers have left to read.
///
/// It has its own lock, because the engine also asks while the router's lock is held.
final class Readers: Sendable {
  private struct State {
    var listeners: [NameKey: ObjectList<Listener>] = [:]
    var stalled: ObjectList<Listener> = ObjectList()
  }

  private let state: Locked<State> = Locked(State())

  func add(_ listener: Listener, on topic: String) {
    state.withLock { $0.listeners[NameKey(name: topic), default: ObjectList()].append(listener) }
  }

  func remove(_ listener: Listener, on topic: String) {
    let topic = NameKey(name: topic)
    state.withLock { state in
      state.listeners[topic]?.remove(listener)
      if state.listeners[topic]?.isEmpty == true { state.listeners[topic] = nil }
      state.stalled.remove(listener)
    }
  }

  /// Returns the most that a receiver on `topic` has left to read, unless it is stuck.
  func unread(on topic: String, now: Instant) -> Unread {
    state.withLock { state in
      var most = Unread()
      for case let listener? in state.listeners[NameKey(name: topic)]?.slots ?? [] {
        let (unread, hasStalled) = listener.review(now: now)
        most = Unread(count: max(most.count, unread.count), size: max(most.size, unread.size))
        if hasStalled { state.stalled.insert(listener) } else { state.stalled.remove(listener) }
      }
      return most
    }
  }

  /// Returns whether the current task's broadcast could wait for that task's own receiver.
  ///
  /// A receiver that has been stuck may be in a cycle with those of other topics.
  func mayWaitForItself(on topic: String) -> Bool {
    let (task, current) = (withUnsafeCurrentTask { $0?.hashValue }, Listener.current)
    return state.withLock { state in
      [state.listeners[NameKey(name: topic)]?.slots ?? [], state.stalled.slots].contains {
        $0.contains { $0 != nil && ($0 === current || $0?.isRead(by: task) == true) }
      }
    }
  }
}
