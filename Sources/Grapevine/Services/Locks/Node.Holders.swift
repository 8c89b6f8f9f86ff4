import GrapevineCore

extension Node {
  /// The values of ``holder(of:inRing:)``: the current holder first, then each new one.
  public func holders(of key: String, inRing prefix: String) -> Holders {
    Holders(peerPublisher: peerPublisher, hub: hub, node: name) {
      [ringCache, runtime] changeCount in
      ringCache.holder(of: key, inRing: prefix, at: changeCount, runtime)
    }
  }

  /// The successive holders of one lock, with nil for a period without a holder.
  ///
  /// A slow reader skips to the latest holder. The sequence ends when the node is closed or loses
  /// its name, or when the task is cancelled. Iterators are independent of each other.
  public struct Holders: AsyncSequence, Sendable {
    fileprivate let peerPublisher: PeerPublisher
    fileprivate let hub: NodeHub
    fileprivate let node: String
    fileprivate let find: @Sendable (_ changeCount: UInt64) -> Peer?

    /// Creates an iterator that starts with the current holder.
    public func makeAsyncIterator() -> Iterator { Iterator(holders: self) }

    /// An iterator over the holders.
    public struct Iterator: AsyncIteratorProtocol {
      private let holders: Holders
      private var last: MemberID??

      fileprivate init(holders: Holders) { self.holders = holders }

      /// Returns the next holder, or nil once the sequence has ended or the task is cancelled.
      public mutating func next(isolation actor: isolated (any Actor)? = #isolation) async -> Peer??
      {
        while true {
          let changeCount = holders.peerPublisher.changeCount
          guard !Task.isCancelled, holders.hub.endReason(holders.node) == nil else { return nil }
          let holder = holders.find(changeCount)
          if last != .some(holder?.id) {
            last = .some(holder?.id)
            return .some(holder)
          }
          await holders.peerPublisher.waitForChange(since: changeCount)
        }
      }
    }
  }
}
