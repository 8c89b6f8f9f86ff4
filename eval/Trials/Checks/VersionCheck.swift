package import GrapevineCore
package import GrapevineSimulation

/// Checks that a replica's version and compacted version never decrease.
package final class VersionCheck: FullCheck, Check {
  package static var name: String { "versions" }
  package static var guarantee: String {
    "neither the version that a node holds of a member ever goes back, nor the version up to which "
      + "the member's state is compacted"
  }

  /// For each node and identity, the highest progress seen so far.
  private var highestProgress = PerNode<[Progress]>()

  package func didStart(_ node: Int) {
    highestProgress.reset(node, [])
  }

  package func didEmit(_ event: EngineEvent, by node: Int) {
    // A member that is forgotten and then rejoins is learned from scratch.
    guard let id = Self.removedMember(event),
      let identity = ledger.history.identityIndex(of: id),
      identity < highestProgress[node].count
    else { return }
    highestProgress[node][identity] = .none
  }

  private static func removedMember(_ event: EngineEvent) -> MemberID? {
    switch event {
    case .member(.expired(let id)), .member(.replaced(let id, by: _)): id
    default: nil
    }
  }

  package func didSample(_ sample: MemberSample, at node: Int) {
    verify(sample.progress, of: sample.identity, at: node)
  }

  package func inspect(_ members: [Member], _ engine: Engine, of node: Int) {
    for member in members where !member.isSelf {
      guard let identity = ledger.history.identityIndex(of: member.id) else { continue }
      verify(engine.progress(of: MemberKey(member.id)), of: identity, at: node)
    }
  }

  private func verify(_ progress: Progress?, of identity: Int, at node: Int) {
    while highestProgress[node].count <= identity { highestProgress[node].append(.none) }
    let previous = highestProgress[node][identity]
    guard let progress, progress.version >= previous.version,
      progress.compacted >= previous.compacted
    else {
      let current = progress.map(describe) ?? "nothing"
      let id = ledger.history.identities[identity].id
      fail(node, "holds \(current) of \(id), but held \(describe(previous)) before")
      return
    }
    highestProgress[node][identity] = progress
  }

  private func describe(_ progress: Progress) -> String {
    "version \(progress.version) (compacted up to \(progress.compacted))"
  }
}
