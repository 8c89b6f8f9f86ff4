/// What the failure detector makes of the network at this moment.
struct Outlook: Sendable {
  /// Where many members are being lost, the time when that was first seen: who was heard of since
  /// lives.
  var lossAt: Instant?
  /// Of the latest scheduled heartbeats to this node, those that were lost.
  var missed: Int
  /// Those that came.
  var seen: Int

  /// Says that one scheduled heartbeat in twenty is seen to be lost.
  var isLossy: Bool { loses(oneIn: 20) }

  /// Says whether enough heartbeats came to tell that more than one in so many is lost.
  func loses(oneIn count: Int) -> Bool { seen >= 16 && missed * count > missed + seen }
}
