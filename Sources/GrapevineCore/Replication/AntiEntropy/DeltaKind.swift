/// The kind of update that a node may send to a replica without losing a deletion.
package enum DeltaKind: Hashable, Sendable {
  case nothing
  /// The entries above the replica's version, in order.
  case incremental
  /// The whole state, to be applied atomically.
  case snapshot

  /// Chooses the update to send.
  ///
  /// The sender must already have adopted the replica's compaction bound into `own`, if adopting it
  /// is safe.
  ///
  /// A snapshot is sent only if the sender's copy has no missing keys (`isWhole`), because the
  /// replica would delete any key that the snapshot lacks.
  package static func decide(own: Progress, isWhole: Bool, replica: Progress) -> DeltaKind {
    let isFresh = replica.version == 0
    if isFresh, replica.compacted == 0 || replica.compacted == own.compacted { return .incremental }
    if own.compacted <= replica.version, replica.compacted <= replica.version {
      return .incremental
    }
    if own.compacted == replica.compacted { return .incremental }
    if own.compacted < replica.compacted { return .nothing }
    guard isWhole, own.version >= own.compacted, own.version >= replica.version else {
      return .nothing
    }
    return .snapshot
  }
}

extension VersionedState {
  /// Returns the kind of update that may be sent to a replica with the given progress.
  package func deltaKind(for replica: Progress) -> DeltaKind {
    DeltaKind.decide(own: progress, isWhole: isWhole, replica: replica)
  }

  /// Returns whether this state has newer entries that a replica can apply without a snapshot.
  func continues(_ replica: Progress) -> Bool {
    version > replica.version && deltaKind(for: replica) == .incremental
  }
}

/// A replica's decision about a section that it received.
package enum Acceptance: Hashable, Sendable {
  case accepted
  /// The section builds on a version that the replica has not reached.
  case gap
  /// The section was built for another replica, and lacks deletions that this replica needs.
  case refused
  /// An entry, or the number of entries, is over a limit.
  case overLimit
  /// The snapshot contradicts the replica, so two processes must have written under one identity.
  case foreign

  /// Decides whether to accept an incremental section with the given base and compaction bound.
  package static func incremental(
    base: Version,
    compacted: Version,
    own: Progress
  ) -> Acceptance {
    guard own.version >= base || Mutation.forgetBase.isEnabled else { return .gap }
    guard !Mutation.skipCompactionCheck.isEnabled else { return .accepted }
    if compacted > max(own.version, own.compacted), own.version > 0 { return .refused }
    if compacted < own.compacted, own.version < own.compacted { return .refused }
    return .accepted
  }

  /// Decides whether to accept a snapshot with the progress `incoming`.
  package static func snapshot(_ incoming: Progress, own: Progress) -> Acceptance {
    let isCurrent = incoming.version >= own.version && incoming.compacted >= own.compacted
    return isCurrent || Mutation.skipSnapshotCheck.isEnabled ? .accepted : .refused
  }
}
