package import GrapevineCore
package import GrapevineSimulation

/// Checks that reads agree with events, and that a key stays readable until its owner deletes it.
package final class ReadCheck: FullCheck, Check {
  package static var name: String { "reads" }
  package static var guarantee: String {
    "a key that a node has read stays readable until its owner deletes it, and events report every "
      + "change"
  }

  package func didEmit(_ event: EngineEvent, by node: Int) {
    guard case .member(.keyDeleted(let id, let name, _)) = event,
      let identity = ledger.history.unambiguousIndex(id)
    else { return }
    let instance = ledger.history.instance(of: identity)
    let view = ledger.view(identity, at: node)
    guard let key = instance.keyIndex(of: name), view.isLive(key) else {
      fail(node, "reported that \(id) deleted “\(name)”, but never that it was set")
      return
    }
    let seen = view.version(of: key)
    if !instance.wasDeleted(key, after: seen) {
      fail(node, "reported that \(id) deleted “\(name)”@\(seen), but the owner still has it")
    }
  }

  package func didSample(_ sample: MemberSample, at node: Int) {
    guard let key = sample.key, key.entry?.version != key.reportedVersion else { return }
    let identity = sample.identity
    if let entry = key.entry,
      ledger.history.instance(of: identity)
        .isRewrite(entry.version, of: key.reportedVersion, key.index)
    {
      ledger.views[node][identity]
        .record(key.index, version: entry.version, isLive: true)
      return
    }
    let id = ledger.history.identities[identity].id
    fail(
      node,
      "reads \(key.entry?.description ?? "nothing") for “\(key.name)” of \(id), but its events "
        + "reported version \(key.reportedVersion)"
    )
  }

  package func inspect(_ members: [Member], _ engine: Engine, of node: Int) {
    var listedCount = 0
    for member in members {
      if member.isSelf {
        let instance = ledger.instance(at: node)
        compare(member, instance, count: instance.liveCount, at: node) {
          instance.keyRecords[$0].version
        }
        continue
      }
      listedCount += 1
      guard let identity = ledger.history.unambiguousIndex(member.id) else { continue }
      let view = ledger.view(identity, at: node)
      let instance = ledger.history.instance(of: identity)
      compare(member, instance, count: view.liveCount, at: node) {
        view.version(of: $0)
      }
    }
    let view = ledger.views[node]
    let reportedCount = view.known.count { view[$0].phase.isListed }
    if listedCount != reportedCount {
      fail(node, "lists \(listedCount) other members, but its events reported \(reportedCount)")
    }
  }

  /// Compares a member's live keys with the expected count and versions.
  private func compare(
    _ member: Member,
    _ instance: InstanceHistory,
    count: Int,
    at node: Int,
    expected: (Int) -> Version
  ) {
    var liveCount = 0
    for entry in member.allEntries where !entry.isDeleted {
      liveCount += 1
      guard let key = instance.write(at: entry.version)?.keyIndex else { continue }
      let expected = expected(key)
      if expected != entry.version, !instance.isRewrite(entry.version, of: expected, key) {
        fail(node, "shows \(entry) of \(member.id) instead of version \(expected)")
      }
    }
    if liveCount != count {
      fail(node, "shows \(liveCount) keys of \(member.id) instead of \(count)")
    }
  }
}
