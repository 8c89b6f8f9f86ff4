// Suspects a member immediately when `Liveness` decides that its closed connection means a crash,
// and passes observers' exit reports to `ExitChecks`.
extension FailureDetector {
  /// Suspects an observed member whose liveness connection was closed cleanly.
  ///
  /// Returns whether to push the exit to other members.
  mutating func handleExit(of key: MemberKey, _ node: inout LocalNode) -> Bool {
    guard let index = observations.index(of: key), let slot = node.members.slot(of: key),
      node.members.isLive(slot)
    else { return false }
    if !observations[index].isSuspected { _ = suspect(index, slot, &node) }
    let incarnation = node.members.status(slot).incarnation
    record(ExitMark(incarnation: incarnation, observer: node.key), of: key, &node)
    return true
  }

  /// Records an observer's exit report, if the member is still suspected in that incarnation.
  mutating func record(_ mark: ExitMark, of key: MemberKey, _ node: inout LocalNode) {
    guard node.configuration.fastDetection, node.members.contains(mark.observer),
      let index = suspicions.index(of: key), suspicions[index].incarnation == mark.incarnation
    else { return }
    let unsuspectedCount = node.members.liveCount - suspicions.count
    let needsSecond = node.configuration.observerCount > 1 && unsuspectedCount > 1
    exits.record(mark, about: key, needsSecond: needsSecond, at: node.clock)
  }
}
