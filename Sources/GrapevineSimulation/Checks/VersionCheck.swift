import GrapevineCore

/// Checks that a replica's version and compacted version never decrease.
package final class VersionCheck: Check {
  package override class var name: String { "versions" }
  package override class var reason: String {
    "neither the version that a node holds of a member ever goes back, nor the version up to which "
      + "the member's state is compacted"
  }

  /// For each node and identity, the highest progress seen so far.
  private var progresses = PerNode<[Progress]>()

  override func started(_ node: Int) {
    progresses.begin(node, [])
  }

  override func told(_ event: EngineEvent, by node: Int) {
    // A member that is forgotten and then rejoins is learned from scratch.
    guard let id = Self.forgotten(event),
      let identity = simulation.ledger.history.identityIndex(of: id),
      identity < progresses[node].count
    else { return }
    progresses[node][identity] = .none
  }

  private static func forgotten(_ event: EngineEvent) -> MemberID? {
    switch event {
    case .member(.expired(let id)), .member(.replaced(let id, by: _)): id
    default: nil
    }
  }

  override func read(_ reading: Reading, at node: Int) {
    note(reading.progress, of: reading.identity, at: node)
  }

  override func inspect(_ members: [Member], _ engine: Engine, of node: Int) {
    for member in members where !member.isSelf {
      guard let identity = simulation.ledger.history.identityIndex(of: member.id) else { continue }
      note(engine.progress(of: MemberKey(member.id)), of: identity, at: node)
    }
  }

  private func note(_ progress: Progress?, of identity: Int, at node: Int) {
    while progresses[node].count <= identity { progresses[node].append(.none) }
    let held = progresses[node][identity]
    guard let progress, progress.version >= held.version, progress.compacted >= held.compacted
    else {
      let shown = progress.map(describe) ?? "nothing"
      let id = simulation.ledger.history.identities[identity].id
      fail(node, "holds \(shown) of \(id), but held \(describe(held)) before")
      return
    }
    progresses[node][identity] = progress
  }

  private func describe(_ progress: Progress) -> String {
    "version \(progress.version) (compacted up to \(progress.compacted))"
  }
}
