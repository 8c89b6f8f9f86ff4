package import GrapevineCore
import GrapevineSimulation

/// Checks that no node lists a name twice, and that name conflicts are resolved after the faults.
package final class NameCheck: FullCheck, Check {
  package static var name: String { "names" }
  package static var guarantee: String {
    "no node ever lists two members with one name, and after the faults no two processes share one"
  }

  package func didEmit(_ event: EngineEvent, by node: Int) {
    guard case .member(.joined(let id)) = event,
      let identity = ledger.history.identityIndex(of: id)
    else { return }
    let identities = ledger.history.identities
    if let other = ledger.views[node].listedIdentity(identities[identity].nameIndex) {
      fail(node, "reported that \(id) joined, but still lists \(identities[other].id)")
    }
  }

  package func inspect(_ members: [Member], _ engine: Engine, of node: Int) {
    for (first, second) in zip(members, members.dropFirst())
    where first.name.hasSameBytes(as: second.name) {
      fail(node, "lists both \(first.id) and \(second.id)")
    }
  }

  package func didConverge(_ group: [Int]) {
    var holders: [NameKey: Int] = [:]
    for node in group where simulation.isMember(node) {
      let id = simulation.nodes[node].engine.localID
      if let other = holders.updateValue(node, forKey: NameKey(name: id.name)) {
        fail(node, "runs as \(id), but node \(other) has the same name")
      }
    }
  }
}
