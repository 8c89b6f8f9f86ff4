package import GrapevineCore
package import GrapevineSimulation

/// Checks that a node's own keys change only on request or on expiry, one version per change.
package final class OwnerCheck: FullCheck, Check {
  package static var name: String { "owner" }
  package static var guarantee: String {
    "each change of a node's own keys takes the next version, unless it changes nothing or is "
      + "refused; without being asked, a node deletes expired keys, at once, stops listing each "
      + "lost lock once, publishes each change of the roster once, and changes nothing else"
  }

  /// How often each node may still correct its announcements: once for each lock that it has lost.
  private var corrections = PerNode<Version>()
  private var publishedRosters: PerNode<[UInt8]> = PerNode()

  /// A correction replaces an announcement, and deletes the changes since the last one.
  private static let entriesPerCorrection: Version = 2

  package func didStart(_ node: Int) {
    corrections.reset(node, 0)
    publishedRosters.reset(node, [])
  }

  package func didEmit(_ event: EngineEvent, by node: Int) {
    if case .lockLost = event { corrections[node] += 1 }
  }

  package func didHandle(_ input: Input, _ engine: Engine, at node: Int) {
    let version = engine.ownVersion
    let expected = ledger.version(at: node)
    if version < expected {
      fail(node, "its own state went from version \(expected) back to \(version)")
    } else if version > expected {
      verifyAutomaticWrites(after: input, engine, at: node)
    }
    verifyDeadline(at: node)
  }

  /// Imports the writes that the node made without being asked, and fails if any is unexpected.
  private func verifyAutomaticWrites(after input: Input, _ engine: Engine, at node: Int) {
    let (unexpected, count) =
      ledger.synchronize(node, engine, reading: simulation.clockReading(of: node))
    if let unexpected { return fail(node, "\(unexpected) without being asked, after \(input)") }
    let roster = engine.publishedRoster ?? []
    let internalCount = count - min(count, roster == publishedRosters[node] ? 0 : 1)
    publishedRosters[node] = roster
    let needed = (internalCount + Self.entriesPerCorrection - 1) / Self.entriesPerCorrection
    switch input {
    case .call: break
    case .start where engine.configuration.zone != nil && internalCount == 1: break
    case .deadline where needed <= corrections[node]: corrections[node] -= needed
    default:
      guard internalCount > 0 else { return }
      fail(node, "wrote \(internalCount) internal entries without being asked, after \(input)")
    }
  }

  /// Requires that the node's next wake-up is no later than the expiry of any of its keys.
  private func verifyDeadline(at node: Int) {
    // A node that has left or given up its name no longer changes its state.
    guard !simulation.nodes[node].hasLeft, !simulation.nodes[node].isSuperseded else { return }
    let deadline = simulation.nodes[node].reportedDeadline
    guard let key = ledger.firstKey(of: node, dueBefore: deadline) else { return }
    fail(
      node,
      "next wakes up at \(deadline.nanoseconds), but “\(key.name)” expires at "
        + "\(key.expiresAt?.nanoseconds ?? 0)"
    )
  }
}
