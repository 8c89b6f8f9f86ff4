// Finds the fewest hosts and links that explain the failed paths.
extension Diagnosis {
  /// A tested path, between two indices of `entries`.
  private struct Link {
    let source: Int
    let target: Int
    let path: MemberReport.Path
    let faults: [Problem.Kind]
  }

  /// A possible place of a fault.
  private struct Place {
    let members: [Int]
    let text: String
    /// The links that must all fail if the fault is here.
    let links: [Int]
    /// Further links that a fault here would explain.
    var nearby: [Int] = []
  }

  /// The fewest lost pings that are no accident.
  private static var lossMinimum: Int { 10 }

  var pathFindings: [Finding] {
    let links = links
    guard links.contains(where: { !$0.faults.isEmpty }) else { return [] }
    // The stable sort keeps the more specific of two places of equal size first.
    let places = (hosts(of: links) + regions(of: links)).sorted { $0.links.count > $1.links.count }
    var explained: Set<Int> = []
    var findings: [Finding] = []
    for place in places + pairs(of: links) {
      let open = place.links.filter { !explained.contains($0) }.map { links[$0] }
      guard 2 * open.count > place.links.count, open.allSatisfy({ !$0.faults.isEmpty }),
        case let causes = Self.causes(of: open), !causes.isEmpty
      else { continue }
      explained.formUnion(place.links + place.nearby)
      findings += causes.map { kind, text in
        let names = place.members.map { entries[$0].member.name }
        return Finding(members: names, problem: Problem(kind, cause: "\(text) \(place.text)"))
      }
    }
    return findings
  }

  private var links: [Link] {
    let usable = entries.indices.filter {
      entries[$0].member.isLive && entries[$0].report?.wasPaused != true
    }
    let indices = Dictionary(usable.map { (MemberKey(entries[$0].member.id), $0) }) { $1 }
    return usable.flatMap { source in
      (entries[source].report?.paths ?? []).compactMap { path in
        guard let target = indices[path.peer], path.pingCount > 0 else { return nil }
        // Older releases don't answer the full packets.
        let faults = path.faults.filter { $0 != .mtu || entries[target].report != nil }
        return Link(source: source, target: target, path: path, faults: faults)
      }
    }
  }

  private func hosts(of links: [Link]) -> [Place] {
    let inbound = Dictionary(grouping: links.indices) { links[$0].target }
    let outbound = Dictionary(grouping: links.indices) { links[$0].source }
    return entries.indices.flatMap { index -> [Place] in
      let (to, from) = (inbound[index] ?? [], outbound[index] ?? [])
      guard to.count > 1 else { return [] }
      let address = entries[index].member.address
      let toHost = Place(
        members: [index],
        text: "on the way to \(address)",
        links: to,
        nearby: from
      )
      guard from.count > 1 else { return [toHost] }
      return [
        Place(members: [index], text: "to and from \(address)", links: to + from), toHost,
        Place(members: [index], text: "on the way from \(address)", links: from, nearby: to),
      ]
    }
  }

  /// Returns the links between two zones, and the network as a whole.
  private func regions(of links: [Link]) -> [Place] {
    let crossings = places(of: links) { link in
      guard let first = entries[link.source].member.zone,
        let second = entries[link.target].member.zone, first != second
      else { return nil }
      return "between the zones \(min(first, second)) and \(max(first, second))"
    }
    return (crossings + places(of: links) { _ in "between all members" })
      .filter { $0.members.count > 2 }
  }

  private func pairs(of links: [Link]) -> [Place] {
    places(of: links) { link in
      let ends = [link.source, link.target].sorted().map { entries[$0].member.address }
      return link.faults.isEmpty ? nil : "between \(ends[0]) and \(ends[1])"
    }
  }

  private func places(of links: [Link], named name: (Link) -> String?) -> [Place] {
    let names = links.map(name)
    let groups = Dictionary(grouping: links.indices) { names[$0] }
    return Set(names.compactMap(\.self)).sorted().map { text in
      let members = groups[text, default: []].flatMap { [links[$0].source, links[$0].target] }
      return Place(members: Set(members).sorted(), text: text, links: groups[text] ?? [])
    }
  }

  /// Returns what failed links have in common.
  private static func causes(of links: [Link]) -> [(Problem.Kind, String)] {
    let sent = links.reduce(0) { $0 + $1.path.pingCount }
    let lost = sent - links.reduce(0) { $0 + $1.path.ackCount }
    guard lost < sent else {
      return links.allSatisfy(\.path.carriesStreams)
        ? [(.udp, "UDP is blocked")] : [(.unreachable, "neither UDP nor TCP gets through")]
    }
    let clean = links.filter { $0.faults.contains(.tcp) || $0.faults.contains(.mtu) }
    guard 2 * clean.count > links.count else {
      let isLossy = lost >= lossMinimum && clean.isEmpty
      return isLossy ? [(.loss, "\(100 * lost / sent) % of the pings are lost")] : []
    }
    return [(.tcp, "TCP is blocked"), (.mtu, "large packets are dropped")].filter { kind, _ in
      clean.allSatisfy { $0.faults.contains(kind) }
    }
  }
}
