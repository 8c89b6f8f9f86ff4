/// The failure detector's current estimate of packet loss and mass failure.
struct NetworkHealth: Sendable {
  /// When the current mass failure began; nil if there is none.
  ///
  /// Members that were heard from after this time have survived the failure.
  var massFailureStart: Instant?
  /// The number of recent scheduled heartbeats to this node that were lost.
  var missed: Int
  /// The number of recent scheduled heartbeats that arrived.
  var received: Int

  /// Whether more than one in twenty scheduled heartbeats is lost.
  var isLossy: Bool { lossExceeds(oneIn: 20) }

  /// Returns the number of trees for a lone push: one more under packet loss.
  func treeCount(_ node: borrowing LocalNode) -> Int { Self.treeCount(isLossy: isLossy, node) }

  static func treeCount(isLossy: Bool, _ node: borrowing LocalNode) -> Int {
    // There is only one tree of contacts.
    node.prefersContacts ? 1 : node.configuration.pushRedundancy + (isLossy ? 1 : 0)
  }

  /// Returns whether more than one in `count` heartbeats is lost; false until 16 have arrived.
  func lossExceeds(oneIn count: Int) -> Bool {
    received >= 16 && missed * count > missed + received
  }
}
