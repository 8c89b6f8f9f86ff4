/// Identifies a network partition, so that it can be healed later.
package struct PartitionID: Hashable, Sendable {
  let rawValue: Int
}

/// A network partition that blocks traffic from one set of nodes to another.
struct Partition {
  let id: PartitionID
  private let sources: NodeSet
  private let targets: NodeSet
  private let isSymmetric: Bool

  init(id: PartitionID, sources: [Int], targets: [Int], isSymmetric: Bool) {
    self.id = id
    self.sources = NodeSet(sources)
    self.targets = NodeSet(targets)
    self.isSymmetric = isSymmetric
  }

  func separates(_ source: Int, from target: Int) -> Bool {
    (sources.contains(source) && targets.contains(target))
      || (isSymmetric && sources.contains(target) && targets.contains(source))
  }
}

/// A set of node indices with fast lookup, since it is queried for every packet.
private struct NodeSet {
  private var isMember: [Bool]

  init(_ nodes: [Int]) {
    isMember = [Bool](repeating: false, count: (nodes.max() ?? -1) + 1)
    for node in nodes { isMember[node] = true }
  }

  func contains(_ node: Int) -> Bool {
    node < isMember.count && isMember[node]
  }
}
