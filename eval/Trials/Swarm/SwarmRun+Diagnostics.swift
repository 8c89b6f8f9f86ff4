import GrapevineSimulation
import GrapevineCore

// Describes why the nodes have not converged, for the failure report.
extension SwarmRun {
  /// Describes each core node's missing state, extra members, suspicions and open streams.
  func diagnostics() -> [String] {
    let members = members
    var lines = Self.truncate(members.flatMap { missingState(of: $0, among: members) })
    lines += Self.truncate(members.flatMap { extraMembers(of: $0, among: members) })
    lines += Self.truncate(members.flatMap { suspicions(at: $0) })
    lines += Self.truncate(simulation.describeOpenStreams(among: members))
    return lines
  }

  private static let lineLimit = 24

  private static func truncate(_ lines: [String]) -> [String] {
    guard lines.count > lineLimit else { return lines }
    return lines.prefix(lineLimit) + ["and \(lines.count - lineLimit) more like these"]
  }

  /// Describes where a node's view of the other members is missing or outdated.
  private func missingState(of node: Int, among members: [Int]) -> [String] {
    members.compactMap { owner in
      guard owner != node else { return nil }
      let id = simulation.engine(at: owner).localID
      let version = simulation.engine(at: owner).version(of: id.name) ?? 0
      guard let replica = simulation.member(named: id.name, at: node) else {
        return "node \(node) does not know \(id), which is node \(owner)"
      }
      if replica.id != id {
        return "node \(node) lists \(replica.id) for node \(owner), which is \(id)"
      }
      if !replica.isLive {
        return "node \(node) lists \(id) as \(Self.state(of: replica)), but it is live"
      }
      if replica.version != version {
        return "node \(node) is at version \(replica.version) of \(id), which is at \(version)"
      }
      if replica.address != simulation.endpoint(of: owner) {
        return "node \(node) has \(replica.address) for \(id), which is at "
          + "\(simulation.endpoint(of: owner))"
      }
      return nil
    }
  }

  /// Describes the members that a node lists but that are not in `members`.
  private func extraMembers(of node: Int, among members: [Int]) -> [String] {
    let names = members.map { simulation.engine(at: $0).localID.name }
    return simulation.members(of: node).compactMap { member in
      guard !names.contains(where: { $0.hasSameBytes(as: member.name) }) else { return nil }
      let rest = member.expiry.map { " for another \($0)" } ?? ""
      return "node \(node) lists \(member.id) as \(Self.state(of: member))\(rest), "
        + "but it is not among the nodes that must converge"
    }
  }

  private func suspicions(at node: Int) -> [String] {
    simulation.members(of: node).compactMap { member in
      let suspectedBy = simulation.engine(at: node).suspectingObservers(of: member.name)
      guard member.isLive, !suspectedBy.isEmpty else { return nil }
      let names = suspectedBy.map { "\($0)" }.joined(separator: ", ")
      return "node \(node) has \(member.id) as suspected by \(names)"
    }
  }

  private static func state(of member: Member) -> String {
    member.hasLeft ? "left" : member.isDown ? "down" : "live"
  }
}
