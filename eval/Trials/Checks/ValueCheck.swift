package import GrapevineCore
package import GrapevineSimulation

/// Checks that every value on a replica was written by its owner, to that key, at that version.
package final class ValueCheck: FullCheck, Check {
  package static var name: String { "values" }
  package static var guarantee: String {
    "a value seen on any replica was written by its owner, to that key, at that version"
  }

  package func didEmit(_ event: EngineEvent, by node: Int) {
    guard case .member(.keySet(let id, let entry)) = event,
      let identity = ledger.history.unambiguousIndex(id)
    else { return }
    verify(entry, of: identity, "reported", at: node)
  }

  package func didSample(_ sample: MemberSample, at node: Int) {
    guard let key = sample.key, let entry = key.entry,
      !ledger.history.didWrite(entry, key.index, sample.identity)
    else { return }
    verify(entry, of: sample.identity, "reads", at: node)
  }

  package func inspect(_ members: [Member], _ engine: Engine, of node: Int) {
    for member in members {
      guard let identity = ledger.history.unambiguousIndex(member.id) else { continue }
      for entry in member.allEntries where !entry.isDeleted {
        verify(entry, of: identity, "shows", at: node)
      }
    }
  }

  private func verify(_ entry: Entry, of identity: Int, _ verb: String, at node: Int) {
    guard ledger.history.keyIndex(matching: entry, of: identity) == nil else { return }
    let id = ledger.history.identities[identity].id
    fail(node, "\(verb) \(entry) of \(id), which never wrote it")
  }
}
