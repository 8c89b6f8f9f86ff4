import GrapevineTransport

/// An observer that is called when ``Node/shardMembers`` changes.
public protocol PeerObserver: Sendable {
  /// Called with the new list, sorted by name, after a change.
  ///
  /// Observers run sequentially, in the order in which they were added, on the thread that all
  /// watchers of a ``Node/Loop`` share. They may call the node.
  ///
  /// A slow observer delays other observers, but never delays gossip. If the list changes several
  /// times during a call, the next call gets only the latest list. An observer never gets the same
  /// list twice in a row.
  ///
  /// - Returns: Whether to keep calling this observer.
  func peersChanged(_ peers: [Peer]) -> Bool
}

/// Calls another observer only when the participants change.
///
/// Changes that affect only viewers or terminating members are ignored. The first list is also
/// ignored if it has no participants. The wrapped observer gets the full list of peers, not just
/// the participants.
public final class ParticipantObserver: PeerObserver {
  private let next: any PeerObserver
  /// The participants of the previous list.
  private let participants = Locked<[Peer]>([])

  /// Creates an observer that calls `next` until `next` returns false.
  public init(_ next: some PeerObserver) {
    self.next = next
  }

  /// Creates an observer that calls `body` until `body` returns false.
  public convenience init(_ body: @escaping @Sendable ([Peer]) -> Bool) {
    self.init(ClosureObserver(body: body))
  }

  /// Forwards the list if its participants differ from those of the previous list.
  public func peersChanged(_ peers: [Peer]) -> Bool {
    let current = peers.filter { $0.state == .participant }
    let isNew = participants.withLock { previous in
      defer { previous = current }
      return previous != current
    }
    return isNew ? next.peersChanged(peers) : true
  }
}

private struct ClosureObserver: PeerObserver {
  let body: @Sendable ([Peer]) -> Bool

  func peersChanged(_ peers: [Peer]) -> Bool { body(peers) }
}

/// A token that removes a peer observer.
///
/// You don't need to keep the token. Unless you call ``cancel()``, the observer stays registered
/// until it returns false or the node is closed.
public struct PeerObservation: Sendable {
  private weak let subscriber: PeerSubscriber?
  private weak let peerPublisher: PeerPublisher?

  init(subscriber: PeerSubscriber, peerPublisher: PeerPublisher) {
    self.subscriber = subscriber
    self.peerPublisher = peerPublisher
  }

  /// Removes the observer; further calls do nothing.
  ///
  /// A call to the observer that has already begun runs to completion.
  public func cancel() {
    guard let subscriber else { return }
    peerPublisher?.remove(subscriber)
  }
}
