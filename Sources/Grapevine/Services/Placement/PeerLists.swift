/// An asynchronous sequence of ``Node/shardMembers``: the current list first, then each new one.
///
/// A slow reader gets the latest list and skips those in between. The sequence ends when the node
/// is closed or loses its name, or when the task is cancelled. Iterators are independent of each
/// other.
public struct PeerLists: AsyncSequence, Sendable {
  private let peerPublisher: PeerPublisher
  private let hub: NodeHub
  private let node: String

  init(peerPublisher: PeerPublisher, hub: NodeHub, node: String) {
    self.peerPublisher = peerPublisher
    self.hub = hub
    self.node = node
  }

  private var hasEnded: Bool { hub.endReason(node) != nil }

  /// Creates an iterator that starts with the current list.
  public func makeAsyncIterator() -> Iterator {
    Iterator(lists: self)
  }

  /// An iterator over the lists.
  public struct Iterator: AsyncIteratorProtocol {
    private let lists: PeerLists
    private var last: [Peer]?

    fileprivate init(lists: PeerLists) {
      self.lists = lists
    }

    /// Returns the next list, or nil once the sequence has ended or the task is cancelled.
    public mutating func next(
      isolation actor: isolated (any Actor)? = #isolation
    ) async -> [Peer]? {
      while !Task.isCancelled, !lists.hasEnded {
        let current = lists.peerPublisher.snapshot()
        // Discard the snapshot if the node has just stopped: it may be empty although peers exist.
        guard !lists.hasEnded else { return nil }
        if current.peers != last {
          last = current.peers
          return current.peers
        }
        await lists.peerPublisher.waitForChange(since: current.changeCount)
      }
      return nil
    }
  }
}
