package import GrapevineCore
package import GrapevineSimulation

/// Checks that a replica has its owner's keys as of its version, and never a part of an update.
///
/// It trusts the engine to report whether a replica is complete.
package final class OverwriteCheck: FullCheck, Check {
  package static var name: String { "overwrites" }
  package static var guarantee: String {
    "a replica at some version holds every key that its owner has not changed since, and a "
      + "complete replica holds exactly what its owner held at that version; no reader sees a "
      + "part of an update"
  }

  /// For each key index, the version in the replica, or zero if the key is absent.
  private var replicaVersions: [Version] = []
  /// For each node, how many snapshots it has applied.
  private var snapshotCounts = PerNode<Int>()

  package func didStart(_ node: Int) {
    snapshotCounts.reset(node, 0)
  }

  /// Inspects a node right after it applies a snapshot, before a later update can hide an error.
  package func didHandle(_ input: Input, _ engine: Engine, at node: Int) {
    guard engine.node.outbox.metrics.snapshotsIn != snapshotCounts[node] else { return }
    snapshotCounts[node] = engine.node.outbox.metrics.snapshotsIn
    let members = engine.members(now: simulation.clockReading(of: node)).map(\.keepingEndedKeys)
    inspect(members, engine, of: node)
  }

  package func inspect(_ members: [Member], _ engine: Engine, of node: Int) {
    for member in members where !member.isSelf {
      guard let identity = ledger.history.unambiguousIndex(member.id) else { continue }
      let instance = ledger.history.instance(of: identity)
      replicaVersions.removeAll(keepingCapacity: true)
      replicaVersions.append(contentsOf: repeatElement(0, count: instance.keyRecords.count))
      for entry in member.allEntries where !entry.isDeleted {
        // `ValueCheck` reports entries that were never written.
        guard let key = instance.write(at: entry.version)?.keyIndex else { continue }
        replicaVersions[key] = entry.version
      }
      if let update = partialUpdate(of: instance, at: member.version) {
        return fail(node, "shows a part of the versions \(update) of \(member.id)")
      }
      let isComplete = engine.isReplicaComplete(MemberKey(member.id)) == true
      for (index, key) in instance.keyRecords.enumerated() {
        guard isComplete || key.version <= member.version,
          let expected = instance.liveVersion(of: index, asOf: member.version),
          replicaVersions[index] != expected
        else { continue }
        fail(
          node,
          "at version \(member.version) of \(member.id) it holds "
            + "\(describe(replicaVersions[index])) of “\(key.name)”, "
            + "but the owner held \(describe(expected))"
        )
        return
      }
    }
  }

  /// Returns a recent update of which the replica shows some changes, but not all.
  private func partialUpdate(of instance: InstanceHistory, at version: Version)
    -> ClosedRange<Version>?
  {
    instance.updates.prefix { $0.lowerBound <= version }.suffix(16).first { update in
      update.upperBound > version
        || update.contains { written in
          guard let key = instance.write(at: written)?.keyIndex else { return false }
          let shown = replicaVersions[key]
          return shown == 0 ? !instance.wasDeleted(key, after: written - 1) : shown < written
        }
    }
  }

  private func describe(_ version: Version) -> String {
    version == 0 ? "nothing" : "version \(version)"
  }
}
