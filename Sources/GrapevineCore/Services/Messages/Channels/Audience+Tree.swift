// Builds the push tree that carries a broadcast segment to its audience.
extension Audience {
  /// Returns the top-level branches of a push tree that skips the excluded members.
  ///
  /// An inner node forwards to every member on its arc, so the arcs are split to leave out the
  /// members in `excluded` and `leaves`.
  func tree(withLeaves: Bool, avoiding used: [Int], _ node: inout LocalNode) -> [Trees.Branch] {
    let avoided = used + leaves.compactMap { node.members.slot(of: $0) }
    return node.branches(
      after: PushHeader(hops: 0, arc: Arc(excluding: node.key)),
      avoiding: avoided
    )
    .filter { excludedZones.isEmpty || !excludedZones.contains(node.members.state($0.slot).zone) }
    .flatMap { split($0, leaves: withLeaves ? leaves : [], avoiding: avoided, &node) }
  }

  private func split(
    _ branch: Trees.Branch,
    leaves: [MemberKey],
    avoiding avoided: [Int],
    _ node: inout LocalNode
  ) -> [Trees.Branch] {
    let zones = branch.isLocal ? node.members.zones : nil
    let circle = zones?[node.members.state(branch.slot).zone] ?? .all
    func isCovered(_ key: MemberKey) -> Bool { branch.arc.contains(key) && circle.contains(key) }
    let leaf = leaves.first(where: isCovered)
    guard let key = leaf ?? excluded.first(where: isCovered) else { return [branch] }
    let (lower, upper) = (branch.arc.lower, branch.arc.upper)
    var arcs: [Arc] = []
    if key != lower { arcs.append(Arc(lower: lower, upper: key.previous)) }
    if key != upper { arcs.append(Arc(lower: key.next, upper: upper)) }
    let subtrees = arcs.flatMap { node.roots(of: $0, among: circle, avoiding: avoided) }
      .flatMap { split($0, leaves: leaves, avoiding: avoided, &node) }
    return leaf == nil ? subtrees : subtrees + node.roots(of: Arc(lower: key, upper: key))
  }
}

extension LocalNode {
  /// Returns the one branch that covers an arc, or none if the arc is empty.
  fileprivate mutating func roots(
    of arc: Arc,
    among circle: Circle = .all,
    avoiding avoided: [Int] = []
  ) -> [Trees.Branch] {
    Trees.branches(
      of: arc,
      among: circle,
      own: key,
      fanout: 1,
      avoiding: avoided,
      through: contacts(afterHops: 0),
      in: members,
      random: &random
    )
  }
}
