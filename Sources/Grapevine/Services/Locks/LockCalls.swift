import GrapevineCore

/// Identifies a running task; a later task may get the same value.
struct TaskID: Hashable, Sendable {
  private let value: Int?

  static var current: TaskID { TaskID(value: withUnsafeCurrentTask { $0?.hashValue }) }
}

/// Gives each lock of a ring to one `lock` call at a time, in the order of the calls.
struct LockCalls: Sendable {
  final class Call: Sendable {
    let task: TaskID = .current
    let result: Promise<Result<OwnershipLock, any Error>> = Promise()
  }

  /// A task that has got a lock, and hasn't unlocked it.
  private struct Locker: Sendable {
    let task: TaskID
    /// Whether an `unlock` must follow, possibly from another task.
    var owesUnlock: Bool = true
  }

  private var waiting: [LockID: ObjectList<Call>] = [:]
  private var lockers: [LockID: Locker] = [:]
  /// The lockers whose locks have ended first; their `unlock` must not end the next task's lock.
  private var formerLockers: [LockID: [Locker]] = [:]

  /// The most keys whose former lockers are remembered, and the most for each key.
  private static var formerLockerLimit: (keys: Int, each: Int) { (4_096, 16) }

  var awaitedLocks: [LockID] { Array(waiting.keys) }

  func locker(of lock: LockID) -> TaskID? { lockers[lock]?.task }

  func isAwaited(_ lock: LockID) -> Bool { waiting[lock] != nil }

  mutating func append(_ call: Call, for lock: LockID) {
    waiting[lock, default: ObjectList()].append(call)
  }

  /// Removes a call, or returns false if it isn't waiting.
  mutating func remove(_ call: Call, for lock: LockID) -> Bool {
    guard waiting[lock]?.contains(call) == true else { return false }
    waiting[lock]?.remove(call)
    if waiting[lock]?.isEmpty == true { waiting[lock] = nil }
    return true
  }

  mutating func removeAll(for lock: LockID) -> [Call] {
    waiting.removeValue(forKey: lock).map(Array.init) ?? []
  }

  /// Returns the call that gets a held lock now, if any.
  mutating func takeNext(for lock: LockID) -> Call? {
    guard let call = waiting[lock]?.first(where: { _ in true }) else { return nil }
    _ = remove(call, for: lock)
    lockers[lock] = Locker(task: call.task)
    return call
  }

  mutating func waiveUnlock(of lock: LockID) { lockers[lock]?.owesUnlock = false }

  mutating func handleEnd(of lock: LockID) {
    guard let locker = lockers.removeValue(forKey: lock) else { return }
    if formerLockers.count == Self.formerLockerLimit.keys { formerLockers = [:] }
    formerLockers[lock] =
      formerLockers[lock, default: []].suffix(Self.formerLockerLimit.each - 1) + [locker]
  }

  /// Returns whether an `unlock` is meant for the key's current lock; in doubt, it isn't.
  mutating func unlock(_ lock: LockID, by task: TaskID) -> Bool {
    guard task != locker(of: lock), var former = formerLockers[lock],
      let index = former.firstIndex(where: { $0.task == task })
        ?? former.firstIndex(where: \.owesUnlock)
    else {
      lockers[lock] = nil
      return true
    }
    former.remove(at: index)
    formerLockers[lock] = former.isEmpty ? nil : former
    return false
  }
}
