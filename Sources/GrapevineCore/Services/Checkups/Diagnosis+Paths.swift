// Finds the fewest hosts and links that explain the failed paths.
extension Diagnosis {
  /// A tested path, between two indices of `entries`.
  private struct Link {
    let source: Int
    let target: Int
    let path: MemberReport.Path
    /// The faults that no finding explains yet.
    var faults: [Problem.Kind]
    var isExplained: Bool = false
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
    var links = splittingFaults(of: links)
    guard links.contains(where: { !$0.faults.isEmpty }) else { return [] }
    // The stable sort keeps the more specific of two places of equal size first.
    let places =
      (hosts(of: links, named: \.description) + hosts(of: links, named: \.address)
      + regions(of: links)).sorted { $0.links.count > $1.links.count }
    var findings: [Finding] = []
    for place in places + pairs(of: links) {
      let open = place.links.map { links[$0] }.filter { !$0.isExplained }
      guard 2 * open.count > place.links.count, open.allSatisfy({ !$0.faults.isEmpty }),
        case let causes = self.causes(of: open), !causes.isEmpty
      else { continue }
      // Closed TCP and a small MTU don't hide each other.
      let others: [Problem.Kind] = [.tcp, .mtu].filter { kind in !causes.contains { $0.0 == kind } }
      for index in place.links + place.nearby {
        links[index].faults.removeAll { others.count == 2 || !others.contains($0) }
        links[index].isExplained = links[index].faults.isEmpty
      }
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
    let hosts = entries.map { $0.member.address.with(port: 0) }
    let hasSeveralHosts = Set(hosts).count > 1
    return usable.flatMap { source in
      (entries[source].report?.paths ?? []).compactMap { path in
        guard let target = indices[path.peer], path.pingCount > 0 else { return nil }
        // Encryption that doesn't match would look like a firewall, and has its own finding.
        guard entries[source].accepts(entries[target]), entries[target].accepts(entries[source])
        else { return nil }
        let faults = path.faults
        // A path within a host passes no firewall, so it clears no member.
        if hasSeveralHosts, hosts[source] == hosts[target], faults.isEmpty { return nil }
        return Link(source: source, target: target, path: path, faults: faults)
      }
    }
  }

  /// Gives a dead path two faults, if one of its ends fails streams even where pings pass.
  private func splittingFaults(of links: [Link]) -> [Link] {
    func lackingStreams(_ end: (Link) -> Int) -> Set<Int> {
      Set(links.filter { $0.path.ackCount > 0 }.map(end))
        .subtracting(links.filter(\.path.carriesStreams).map(end))
    }
    let (sources, targets) = (lackingStreams(\.source), lackingStreams(\.target))
    return links.map { link in
      var link = link
      let hasClosedEnd = sources.contains(link.source) || targets.contains(link.target)
      if hasClosedEnd, link.faults == [.unreachable] { link.faults = [.udp, .tcp] }
      return link
    }
  }

  /// Returns the ways to and from each member or host.
  private func hosts(of links: [Link], named name: (Endpoint) -> String) -> [Place] {
    let names = entries.map { name($0.member.address) }
    let members = Dictionary(grouping: entries.indices) { names[$0] }
    let inbound = Dictionary(grouping: links.indices) { names[links[$0].target] }
    let outbound = Dictionary(grouping: links.indices) { names[links[$0].source] }
    // The faults that all ways to a host have in common say nothing about their sources.
    let common = inbound.filter { $0.value.count > 1 }.mapValues { ways in
      ways.reduce(Set(links[ways[0]].faults)) { $0.intersection(links[$1].faults) }
    }
    func isDueToTarget(_ link: Link) -> Bool {
      !link.faults.isEmpty && common[names[link.target]]?.isSuperset(of: link.faults) == true
    }
    return Set(names).sorted().flatMap { name -> [Place] in
      let (to, all, members) = (inbound[name] ?? [], outbound[name] ?? [], members[name] ?? [])
      // With only two hosts, either can be at fault.
      guard
        Set((to + all).flatMap { [names[links[$0].source], names[links[$0].target]] }).count > 2
      else { return [] }
      let from = all.filter { !isDueToTarget(links[$0]) }
      let ways = [
        Place(members: members, text: "on the way to \(name)", links: to, nearby: from),
        Place(members: members, text: "on the way from \(name)", links: from, nearby: to),
      ].filter { $0.links.count > 1 }
      let both = Place(members: members, text: "to and from \(name)", links: to + from)
      return to.isEmpty || from.isEmpty ? ways : [both] + ways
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
  private func causes(of links: [Link]) -> [(Problem.Kind, String)] {
    let sent = links.reduce(0) { $0 + $1.path.pingCount }
    let lost = sent - links.reduce(0) { $0 + $1.path.ackCount }
    guard lost < sent else {
      guard links.allSatisfy({ $0.faults.contains(.udp) }) else {
        return [(.unreachable, "nothing gets through")]
      }
      return links.allSatisfy { entries[$0.source].report?.usesOnlyStreams == true }
        ? [(.loss, "connections open, but then hang,")] : [(.udp, "UDP is blocked")]
    }
    let clean = links.filter { $0.faults.contains(.tcp) || $0.faults.contains(.mtu) }
    guard 2 * clean.count > links.count else {
      let isLossy = lost >= Self.lossMinimum && clean.isEmpty
      return isLossy ? [(.loss, "\(100 * lost / sent) % of the pings are lost")] : []
    }
    return [(.tcp, "TCP is blocked"), (.mtu, "large packets are dropped")].filter { kind, _ in
      clean.allSatisfy { $0.faults.contains(kind) }
    }
  }
}
