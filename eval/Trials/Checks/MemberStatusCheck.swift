package import GrapevineCore
package import GrapevineSimulation

/// Checks that member statuses reflect only real events, and that they merge in any order.
package final class MemberStatusCheck: FullCheck, Check {
  package static var name: String { "standings" }
  package static var guarantee: String {
    "a member status contains only what happened (the member raised the incarnation or left, a "
      + "node declared it down, the observers suspected it), and the order of merging does not "
      + "matter"
  }

  /// A round-robin counter that selects the member and the nodes for the next merge test.
  private var rotation = 0

  package func didHandle(_ input: Input, _ engine: Engine, at node: Int) {
    for id in ledger.downMembers(at: node) {
      let key = MemberKey(id)
      guard let status = engine.status(of: key) else { continue }
      verify(status, of: key, at: node)
    }
    ledger.clearDownMembers(at: node)
  }

  package func inspect(_ members: [Member], _ engine: Engine, of node: Int) {
    engine.forEachStatus { key, status in
      verify(status, of: key, at: node)
    }
    rotation += 1
    guard !members.isEmpty, simulation.nodes.count > 0 else { return }
    let key = MemberKey(members[rotation % members.count].id)
    let statuses = (0..<min(3, simulation.nodes.count))
      .compactMap { offset -> MemberStatus? in
        let other = (node + rotation * offset) % simulation.nodes.count
        return simulation.nodes[other].engine.status(of: key)
      }
    if let detail = Self.mergeInconsistency(of: statuses, merging: { $0.merge($1) }) {
      fail(node, detail)
    }
  }

  /// Tests that `merge` is idempotent and independent of order; returns a counterexample or nil.
  package static func mergeInconsistency(
    of statuses: [MemberStatus],
    merging merge: (inout MemberStatus, MemberStatus) -> Void
  ) -> String? {
    func merged(_ first: MemberStatus, _ second: MemberStatus) -> MemberStatus {
      var status = first
      merge(&status, second)
      return status
    }
    for first in statuses {
      let twice = merged(first, first)
      if twice != first { return "\(first) merges with itself to \(twice)" }
      for second in statuses {
        for third in statuses {
          let inOrder = merged(merged(first, second), third)
          let nested = merged(first, merged(second, third))
          let reversed = merged(merged(third, second), first)
          if inOrder != nested || inOrder != reversed {
            return "\(first), \(second) and \(third) merge to different results: \(inOrder), "
              + "\(nested) and \(reversed)"
          }
        }
      }
    }
    return nil
  }

  private func verify(_ status: MemberStatus, of key: MemberKey, at node: Int) {
    let statusLog = ledger.statusLog
    let highest = statusLog.incarnation(of: key)
    if status.incarnation > highest {
      let detail = "incarnation \(status.incarnation), but the member only reached \(highest)"
      fail(detail, key, node)
    }
    switch status.state {
    case .alive: break
    case .down:
      // A later instance with the same name also justifies a down status.
      if !statusLog.wasDeclaredDown(key, status.incarnation),
        !ledger.history.hasNewerGeneration(key)
      {
        fail("a down status that no node declared", key, node)
      }
    case .left:
      if !statusLog.hasLeft(key) { fail("a leave that never happened", key, node) }
    }
    for observer in status.suspectedBy
    where !ledger.statusLog.matchSuspicion(observer, key, status.incarnation) {
      fail("an observer, \(observer.rawValue), that never suspected it", key, node)
    }
  }

  private func fail(_ detail: String, _ key: MemberKey, _ node: Int) {
    let id = ledger.history.id(of: key).map { "\($0)" } ?? "\(key.rawValue)"
    fail(node, "has a status of \(id) with \(detail)")
  }
}
