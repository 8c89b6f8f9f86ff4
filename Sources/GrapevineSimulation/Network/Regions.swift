/// Places the nodes in turn into regions, with a latency of its own between them.
///
/// A region is a fact of the network. A node knows of it only if it has a zone.
package struct Regions: Sendable, Hashable {
  package let count: Int
  package let latency: Latency
  /// The bytes a second that all nodes of one region share toward another; nil for no limit.
  package let bandwidth: UInt64?

  package init(count: Int, latency: Latency, bandwidth: UInt64? = nil) {
    self.count = count
    self.latency = latency
    self.bandwidth = bandwidth
  }

  /// Returns the zone of a node, if the nodes belong in turn to `count` zones; nil for 0 zones.
  package static func zone(of node: Int, among count: Int) -> String? {
    count > 0 ? "zone-\(node % count)" : nil
  }
}

extension Simulation {
  @inline(__always)
  private func crosses(from source: Int, to target: Int) -> Bool {
    regions.map { source % $0.count != target % $0.count } == true
  }

  /// Returns the latency of a link that has no rule.
  @inline(__always)
  func latency(from source: Int, to target: Int) -> Latency {
    (crosses(from: source, to: target) ? regions?.latency : nil) ?? conditions.latency
  }

  /// Returns the link in whose queue bytes wait, and its rate; nil if it has no limit.
  @inline(__always)
  func bottleneck(from source: Int, to target: Int) -> (link: Link, rate: UInt64)? {
    if let regions, let rate = regions.bandwidth, crosses(from: source, to: target) {
      return (Link(source: source % regions.count, target: target % regions.count), rate)
    }
    let link = Link(source: source, target: target)
    return ((rules.isEmpty ? nil : rules[link]?.bandwidth) ?? conditions.linkBandwidth)
      .map { (link, $0) }
  }

  /// Counts bytes if they leave their region.
  @inline(__always)
  func countCrossing(_ size: Int, isChange: Bool, from source: Int, to target: Int) {
    guard crosses(from: source, to: target) else { return }
    nodes[source].traffic.crossingBytes += size
    if isChange { nodes[source].traffic.crossingChangeBytes += size }
  }
}
