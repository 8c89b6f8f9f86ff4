import GrapevineCore

/// Checks that a replica has the keys that its owner had at the replica's version.
///
/// It trusts the engine to report whether a replica is complete.
package final class OverwriteCheck: Check {
  package override class var name: String { "overwrites" }
  package override class var reason: String {
    "a replica at some version holds every key that its owner has not changed since, and a "
      + "complete replica holds exactly what its owner held at that version"
  }

  /// For each key index, the version in the replica, or zero if the key is absent.
  private var shown: [Version] = []
  /// For each node, how many snapshots it has applied.
  private var snapshotCounts = PerNode<Int>()

  override func started(_ node: Int) {
    snapshotCounts.begin(node, 0)
  }

  /// Inspects a node right after it applies a snapshot, before a later update can hide an error.
  override func took(_ input: Input, _ engine: Engine, at node: Int) {
    guard engine.node.outbox.metrics.snapshotsIn != snapshotCounts[node] else { return }
    snapshotCounts[node] = engine.node.outbox.metrics.snapshotsIn
    let members = engine.members(now: simulation.clockReading(of: node))
    inspect(members, engine, of: node)
  }

  override func inspect(_ members: [Member], _ engine: Engine, of node: Int) {
    for member in members where !member.isSelf {
      guard let identity = simulation.ledger.history.judgeable(member.id) else { continue }
      let life = simulation.ledger.history.life(of: identity)
      shown.removeAll(keepingCapacity: true)
      shown.append(contentsOf: repeatElement(0, count: life.keyRecords.count))
      for entry in member.allEntries where !entry.isDeleted {
        // `ValueCheck` reports entries that were never written.
        guard let key = life.write(at: entry.version)?.keyIndex else { continue }
        shown[key] = entry.version
      }
      let isWhole = engine.isWhole(MemberKey(member.id)) == true
      for (index, key) in life.keyRecords.enumerated() {
        guard isWhole || key.version <= member.version,
          let left = life.liveVersion(of: index, asOf: member.version), shown[index] != left
        else { continue }
        fail(
          node,
          "at version \(member.version) of \(member.id) it holds \(text(shown[index])) of "
            + "“\(key.name)”, but the owner held \(text(left))"
        )
        return
      }
    }
  }

  private func text(_ version: Version) -> String {
    version == 0 ? "nothing" : "version \(version)"
  }
}
