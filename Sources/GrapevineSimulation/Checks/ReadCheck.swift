import GrapevineCore

/// Checks that reads agree with events, and that a key stays readable until its owner deletes it.
package final class ReadCheck: Check {
  package override class var name: String { "reads" }
  package override class var reason: String {
    "a key that a node has read stays readable until its owner deletes it, and events report every "
      + "change"
  }

  override func told(_ event: EngineEvent, by node: Int) {
    guard case .member(.keyDeleted(let id, let name, _)) = event,
      let identity = simulation.ledger.history.judgeable(id)
    else { return }
    let life = simulation.ledger.history.life(of: identity)
    let view = simulation.ledger.view(identity, at: node)
    guard let key = life.keyIndex(of: name), view.isLive(key) else {
      fail(node, "reported that \(id) deleted “\(name)”, but never that it was set")
      return
    }
    let seen = view.version(of: key)
    if !life.wasDeleted(key, after: seen) {
      fail(node, "reported that \(id) deleted “\(name)”@\(seen), but the owner still has it")
    }
  }

  override func read(_ reading: Reading, at node: Int) {
    guard let key = reading.key, key.entry?.version != key.told else { return }
    let identity = reading.identity
    if let entry = key.entry,
      simulation.ledger.history.life(of: identity)
        .isRewrite(entry.version, of: key.told, key.index)
    {
      simulation.ledger.views[node][identity]
        .note(key.index, version: entry.version, isLive: true)
      return
    }
    let id = simulation.ledger.history.identities[identity].id
    fail(
      node,
      "reads \(key.entry?.description ?? "nothing") for “\(key.name)” of \(id), but its events "
        + "reported version \(key.told)"
    )
  }

  override func inspect(_ members: [Member], _ engine: Engine, of node: Int) {
    var shownCount = 0
    for member in members {
      if member.isSelf {
        let life = simulation.ledger.life(at: node)
        compare(member, life, count: life.liveCount, at: node) {
          life.keyRecords[$0].version
        }
        continue
      }
      shownCount += 1
      guard let identity = simulation.ledger.history.judgeable(member.id) else { continue }
      let view = simulation.ledger.view(identity, at: node)
      let life = simulation.ledger.history.life(of: identity)
      compare(member, life, count: view.liveCount, at: node) {
        view.version(of: $0)
      }
    }
    let view = simulation.ledger.views[node]
    let toldCount = view.known.count { view[$0].phase.isShown }
    if shownCount != toldCount {
      fail(node, "lists \(shownCount) other members, but its events reported \(toldCount)")
    }
  }

  /// Compares a member's live keys with the expected count and versions.
  private func compare(
    _ member: Member,
    _ life: Life,
    count: Int,
    at node: Int,
    told: (Int) -> Version
  ) {
    var liveCount = 0
    for entry in member.allEntries where !entry.isDeleted {
      liveCount += 1
      guard let key = life.write(at: entry.version)?.keyIndex else { continue }
      let told = told(key)
      if told != entry.version, !life.isRewrite(entry.version, of: told, key) {
        fail(node, "shows \(entry) of \(member.id) instead of version \(told)")
      }
    }
    if liveCount != count {
      fail(node, "shows \(liveCount) keys of \(member.id) instead of \(count)")
    }
  }
}
