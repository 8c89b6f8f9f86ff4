package import GrapevineCore
import GrapevineSimulation

/// Checks that a replica's keys only move to later versions, so that deleted keys never return.
package final class DeletionCheck: FullCheck, Check {
  package static var name: String { "deletions" }
  package static var guarantee: String {
    "a key on a replica moves only to later versions, so a deleted key never comes back"
  }

  package func didEmit(_ event: EngineEvent, by node: Int) {
    switch event {
    case .member(.keySet(let id, let entry)):
      guard let identity = ledger.history.unambiguousIndex(id),
        let key = ledger.history.keyIndex(matching: entry, of: identity)
      else { return }
      let seen = ledger.view(identity, at: node).version(of: key)
      if entry.version <= seen {
        fail(node, "reported that \(id) set \(entry), but already had version \(seen) of the key")
      }
    case .member(.keyDeleted(let id, let name, let version)):
      guard let identity = ledger.history.unambiguousIndex(id),
        let key = ledger.history.instance(of: identity).keyIndex(of: name)
      else { return }
      let seen = ledger.view(identity, at: node).version(of: key)
      if version <= seen || version > ledger.history.instance(of: identity).version {
        fail(node, "reported that \(id) deleted “\(name)”@\(seen) at version \(version)")
      }
    default: break
    }
  }
}
