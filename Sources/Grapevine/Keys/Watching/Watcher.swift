import GrapevineTransport

/// A receiver of events about other members; implement the methods that you need.
///
/// The methods are called one at a time, in the order of the events, on a thread that all watchers
/// of a ``Node/Loop`` share. They may call the node. A slow watcher delays the loop's other
/// watchers, but never delays gossip.
///
/// The methods can't be `async`. Declare the conformance in an extension, because only there does
/// the compiler warn about a method that nearly matches one of them.
///
/// A watcher that holds a reference to the node keeps the node running, until you remove the
/// watcher or close the node.
public protocol Watcher: Sendable {
  /// A member became known; its keys follow in calls of ``didSet(_:of:)``.
  func didJoin(_ member: MemberID)
  /// A member announced that it is about to leave.
  func didBeginToLeave(_ member: MemberID)
  /// A member left deliberately.
  func didLeave(_ member: MemberID)
  /// A member was declared down.
  func didGoDown(_ member: MemberID)
  /// A member that was down is live again.
  func didComeUp(_ member: MemberID)
  /// A member's key has a new value.
  func didSet(_ entry: Entry, of member: MemberID)
  /// A member's key was deleted.
  ///
  /// If the tombstone has been compacted, `version` is a later one, which other events may share.
  func didDelete(_ key: String, version: Version, of member: MemberID)
  /// A member that had left or was down has expired: this node has dropped its state.
  func didExpire(_ member: MemberID)
  /// A new instance with the same name replaced `old`, whose keys are gone.
  func didReplace(_ old: MemberID, by new: MemberID)
  /// Another live process, at `address`, uses this node's name.
  func didFindNameConflict(with rival: MemberID, at address: Endpoint)
  /// The watcher was too slow, and `count` events were dropped.
  ///
  /// `members` is a fresh snapshot; events resume from it. Without this method, the watcher gets
  /// the difference as ordinary events.
  func didMiss(_ count: Int, members: [Member])
}

extension Watcher {
  /// Does nothing.
  public func didJoin(_ member: MemberID) {}
  /// Does nothing.
  public func didBeginToLeave(_ member: MemberID) {}
  /// Does nothing.
  public func didLeave(_ member: MemberID) {}
  /// Does nothing.
  public func didGoDown(_ member: MemberID) {}
  /// Does nothing.
  public func didComeUp(_ member: MemberID) {}
  /// Does nothing.
  public func didSet(_ entry: Entry, of member: MemberID) {}
  /// Does nothing.
  public func didDelete(_ key: String, version: Version, of member: MemberID) {}
  /// Does nothing.
  public func didExpire(_ member: MemberID) {}
  /// Does nothing.
  public func didReplace(_ old: MemberID, by new: MemberID) {}
  /// Does nothing.
  public func didFindNameConflict(with rival: MemberID, at address: Endpoint) {}
  /// Makes the node call the other methods with what has changed meanwhile.
  public func didMiss(_ count: Int, members: [Member]) {
    Subscriber.catchesUp?.withLock { $0 = true }
  }
}

extension Watcher {
  /// Calls the watcher method that matches `notice`.
  package func receive(_ notice: Notice) {
    switch notice {
    case .missed(let count, let members): didMiss(count, members: members)
    case .event(.joined(let id)): didJoin(id)
    case .event(.leaving(let id)): didBeginToLeave(id)
    case .event(.left(let id)): didLeave(id)
    case .event(.down(let id)): didGoDown(id)
    case .event(.up(let id)): didComeUp(id)
    case .event(.keySet(let id, let entry)): didSet(entry, of: id)
    case .event(.keyDeleted(let id, let key, let version)):
      didDelete(key, version: version, of: id)
    case .event(.expired(let id)): didExpire(id)
    case .event(.replaced(let old, by: let new)): didReplace(old, by: new)
    case .event(.nameConflict(_, let competitor, let address)):
      didFindNameConflict(with: competitor, at: address)
    }
  }
}
