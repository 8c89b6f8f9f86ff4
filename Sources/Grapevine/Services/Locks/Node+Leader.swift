import GrapevineCore
import GrapevineHandOver

/// Leader election, built on a lock ring with a single key.
extension Node {
  /// Joins the election `name` as a candidate, and runs `body` whenever this node is the leader.
  ///
  /// There is one leader at most, also during a network partition. But a leader can be paused
  /// in the middle of its work. So pass the lock's ``OwnershipLock/epoch``
  /// with each write, and make the destination reject epochs lower than the highest it has seen.
  ///
  /// ```swift
  /// try await node.lead("cron") { lock in try await runJobs(fencing: lock.epoch) }
  /// ```
  ///
  /// The leader doesn't change when other members join or leave. `body` is cancelled when the node
  /// is about to leave or has lost the lock, and errors that it throws after cancellation are
  /// ignored. A node that has lost the lock becomes a candidate again.
  ///
  /// The call returns when the node is about to leave and is no longer the leader. It also ends if
  /// `body` returns or throws without being cancelled, in which case another member takes over.
  ///
  /// - Parameters:
  ///   - name: The election's name. Each election counts as one of the ``lockRingLimit`` rings.
  ///   - majorityOf: The most candidates that ever run at once, from 1 to 64, and the same on all
  ///     of them. A node then leads only while it reaches more than half that number. It can't be
  ///     combined with `store`. Pass nil to let the cluster choose voters.
  ///   - drain: The maximum time that the next leader waits for a cancelled `body`, or nil for no
  ///     limit.
  ///   - store: The store that grants the lock, or nil for the default one. All candidates must
  ///     use the same kind of store.
  ///   - body: The leader's work.
  /// - Throws: Any error from `body` or etcd, or `CancellationError`. Also ``NodeError`` with
  ///   one of these codes:
  ///   - `invalidChange` if the node is already a candidate in this election, if it is already in
  ///     ``lockRingLimit`` rings, if `drain` is negative, or if `majorityOf` is out of range or is
  ///     combined with `store`.
  ///   - `left`, `nameTaken` or `closed` if the node is no longer active.
  public func lead(
    _ name: String,
    majorityOf: Int? = nil,
    drain: Duration? = nil,
    store: (any LockStore)? = nil,
    _ body: @escaping @Sendable (OwnershipLock) async throws -> Void
  ) async throws {
    // Use even distribution: it leaves a ring's only key with the current holder, so the leader is
    // stable.
    let prefix = Self.ring(ofElection: name)
    let rules = try RingRules(prefix: prefix, sharing: [name], majorityOf: majorityOf)
    try await LockRing(node: self, rules: rules, drain: drain, store: store).run { ring in
      do {
        try await ring.serve([name]) { lock in
          var outcome = "the work returned"
          defer { self.logEndOfTerm(lock, outcome: outcome) }
          do { try await body(lock) } catch {
            outcome = "the work failed: \(error)"
            throw error
          }
          throw Resignation()
        }
      } catch is Resignation {}
    }
  }

  /// The leader of the election `name` as far as this node knows, or nil if there is none.
  ///
  /// This node doesn't have to be a candidate.
  public func leader(of name: String) -> Peer? {
    holder(of: name, inRing: Self.ring(ofElection: name))
  }

  /// The values of ``leader(of:)``: the current leader first, then each new one.
  ///
  /// ```swift
  /// for await leader in node.leaders(of: "cron") { print(leader?.name ?? "nobody", "leads") }
  /// ```
  public func leaders(of name: String) -> Holders {
    holders(of: name, inRing: Self.ring(ofElection: name))
  }

  /// Logs why a leader's work has ended; `outcome` is the reason unless the work was cancelled.
  private func logEndOfTerm(_ lock: OwnershipLock, outcome: String) {
    var reason = outcome
    if lock.isRenewing {
      reason = "the work asked for a new epoch"
    } else if Task.isCancelled || !lock.isInUse {
      let isLeaving = runtime.inspectEngine { $0.localSummary(now: $1).isLeaving }
      let cause =
        lock.isHeld ? "the node was asked to hand over" : "the lock has ended"
      reason = isLeaving || hub.status != .active ? "the node is leaving" : cause
    }
    log.write(
      .info,
      "stopped leading",
      ["election": lock.key, "epoch": "\(lock.epoch)", "reason": reason]
    )
  }

  private static var electionPrefix: String { "leader/" }

  private static func ring(ofElection name: String) -> String { electionPrefix + name }

  /// Returns the name of the election that a ring belongs to, or nil if it isn't an election ring.
  static func election(ofRing prefix: String) -> String? {
    guard prefix.utf8.starts(with: electionPrefix.utf8) else { return nil }
    return String(decoding: prefix.utf8.dropFirst(electionPrefix.utf8.count), as: UTF8.self)
  }
}

/// An error that ends the `serve` call when the leader's work returns.
private struct Resignation: Error {}
