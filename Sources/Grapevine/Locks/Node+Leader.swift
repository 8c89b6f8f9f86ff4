import GrapevineCore
import GrapevineHandOver
import GrapevineSharding

extension Node {
  /// Stands for the election `name`, and runs `body` whenever this node leads.
  ///
  /// **During a network split each side has its own leader**, unless `store` keeps the lock in
  /// etcd. So pass the lock's ``OwnershipLock/epoch`` with each write, and have whatever the leader
  /// writes to refuse lower epochs than the highest it has seen.
  ///
  /// ```swift
  /// try await node.lead("cron") { lock in try await runJobs(fencing: lock.epoch) }
  /// ```
  ///
  /// The leader stays while other members come and go. `body` is cancelled when the node is about
  /// to leave, or has lost the lock; what it throws after that is ignored. A node that has lost the
  /// lock stands for election again.
  ///
  /// The call returns when the node is about to leave and doesn't lead any more. It also ends if
  /// `body` returns or throws without being cancelled, and then another member leads.
  ///
  /// - Parameters:
  ///   - name: The election's name. Each election counts as one of the ``lockRingLimit`` rings.
  ///   - drain: The longest time that the next leader waits for a cancelled `body`.
  ///   - store: Grants the lock, the same kind on all candidates; nil to ask the live members.
  ///   - body: The leader's work.
  /// - Throws: What `body` or `store` throws, or `CancellationError`. ``NodeError`` with the code
  ///   `invalidChange` if the node already stands for this election, `left`, `nameTaken` or
  ///   `closed`.
  public func lead(
    _ name: String,
    drain: Duration = .seconds(10),
    store: (any LockStore)? = nil,
    _ body: @escaping @Sendable (OwnershipLock) async throws -> Void
  ) async throws {
    try Self.check(drain: drain)
    // An even share of one key stays with its holder.
    let rules = try RingRules(
      prefix: Self.ring(ofElection: name),
      fallback: Rendezvous<Peer>(),
      placement: Rendezvous<Peer>(),
      evenKeys: [name],
      usesRoles: false
    )
    try await LockRing(node: self, rules: rules, drain: drain, store: store).run { ring in
      do {
        try await ring.serve([name]) { lock in
          try await body(lock)
          throw Resignation()
        }
      } catch is Resignation {}
    }
  }

  /// The member that leads the election `name`, as far as this node has heard; nil if none does.
  ///
  /// This node need not stand for the election.
  public func leader(of name: String) -> Peer? {
    holder(of: name, inRing: Self.ring(ofElection: name))
  }

  /// The values of ``leader(of:)``: the present leader first, then each new one.
  ///
  /// ```swift
  /// for await leader in node.leaders(of: "cron") { print(leader?.name ?? "nobody", "leads") }
  /// ```
  public func leaders(of name: String) -> Holders {
    holders(of: name, inRing: Self.ring(ofElection: name))
  }

  private static var electionPrefix: String { "leader/" }

  private static func ring(ofElection name: String) -> String { electionPrefix + name }

  /// The name of the election that a ring is for; nil for other rings.
  static func election(ofRing prefix: String) -> String? {
    guard prefix.utf8.starts(with: electionPrefix.utf8) else { return nil }
    return String(decoding: prefix.utf8.dropFirst(electionPrefix.utf8.count), as: UTF8.self)
  }
}

/// Ends the call of `serve` when the leader's work has returned.
private struct Resignation: Error {}
