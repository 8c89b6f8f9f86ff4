// Builds the push tree that carries a broadcast segment to its audience.
extension Audience {
  /// Returns the top-level branches of a push tree that skips the excluded members.
  ///
  /// An inner node forwards to every member on its arc, so the arcs are split to leave out the
  /// members in `excluded` and `leaves`.
  func tree(withLeaves: Bool, avoiding used: [Int], _ node: inout LocalNode) -> [Trees.Branch] {
    let avoided = used + leaves.compactMap { node.members.slot(of: $0) }
    return node.branches(of: Arc(excluding: node.key), avoiding: avoided)
      .flatMap { split($0, leaves: withLeaves ? leaves : [], avoiding: avoided, &node) }
  }

  private func split(
    _ branch: Trees.Branch,
    leaves: [MemberKey],
    avoiding avoided: [Int],
    _ node: inout LocalNode
  ) -> [Trees.Branch] {
    let leaf = leaves.first(where: branch.arc.contains)
    guard let key = leaf ?? excluded.first(where: branch.arc.contains) else { return [branch] }
    let (lower, upper) = (branch.arc.lower, branch.arc.upper)
    var arcs: [Arc] = []
    if key != lower { arcs.append(Arc(lower: lower, upper: key.previous)) }
    if key != upper { arcs.append(Arc(lower: key.next, upper: upper)) }
    let subtrees = arcs.flatMap { node.branches(of: $0, fanout: 1, avoiding: avoided) }
      .flatMap { split($0, leaves: leaves, avoiding: avoided, &node) }
    return leaf == nil ? subtrees : subtrees + node.branches(of: Arc(lower: key, upper: key))
  }
}

extension LocalNode {
  mutating func branches(
    of arc: Arc,
    afterHops hops: UInt8 = 0,
    fanout: Int? = nil,
    avoiding avoided: [Int] = []
  ) -> [Trees.Branch] {
    Trees.branches(
      of: arc,
      own: key,
      fanout: fanout ?? configuration.pushFanout,
      avoiding: avoided,
      through: contacts(afterHops: hops),
      in: members,
      random: &random
    )
  }
}
