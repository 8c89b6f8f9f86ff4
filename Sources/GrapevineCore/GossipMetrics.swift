/// A node's protocol counters, which start at zero.
public struct GossipMetrics: Sendable, Hashable {
  /// Packets received.
  public var packetsIn = 0
  /// Packets sent.
  public var packetsOut = 0
  /// Bytes of packets received, without the headers of UDP and IP.
  public var packetBytesIn = 0
  /// Bytes of packets sent, without the headers of UDP and IP.
  public var packetBytesOut = 0
  /// Streams that peers opened to this node.
  public var streamsIn = 0
  /// Streams that this node opened.
  public var streamsOut = 0
  /// Bytes received over streams.
  public var streamBytesIn = 0
  /// Bytes sent over streams.
  public var streamBytesOut = 0
  /// The peak number of bytes queued on a single stream.
  public var streamQueuePeak = 0
  /// Streams that ended before their work was done.
  public var streamsFailed = 0
  /// Inbound streams that this node refused.
  ///
  /// A stream is refused if this node is busy, the labels differ, the nodes have no protocol
  /// version in common, or the peer uses another member's name.
  public var streamsRefused = 0
  /// Heartbeats received.
  public var heartbeatsIn = 0
  /// Heartbeats sent.
  public var heartbeatsOut = 0
  /// Packets with digests received.
  public var digestsIn = 0
  /// Packets with digests sent.
  public var digestsOut = 0
  /// Packets and stream messages with deltas received.
  public var deltasIn = 0
  /// Packets and stream messages with deltas sent.
  public var deltasOut = 0
  /// Pushes that this node started; a push counts once, regardless of its number of packets.
  public var pushesOut = 0
  /// Push packets sent, including forwarded packets.
  public var pushPacketsOut = 0
  /// Push packets received.
  public var pushPacketsIn = 0
  /// Pushes received that contained something new.
  public var pushesNew = 0
  /// The number of hops that the latest push with new data took to reach this node.
  public var pushHopsLast = 0
  /// Pulls sent: immediate requests for data after a packet showed that a peer was ahead.
  public var pullsOut = 0
  /// How often this node found its link full, and began to pull changes at its own pace.
  public var detachments: Int = 0
  /// Pings sent, including those on behalf of other members.
  public var pingsOut = 0
  /// Pings received.
  public var pingsIn = 0
  /// Indirect probes that this node requested from other members.
  public var relaysOut = 0
  /// Indirect probes that other members requested from this node.
  public var relaysIn = 0
  /// Acks received.
  public var acksIn = 0
  /// Probes that a silent member answered only through a relay.
  public var relayAnswers = 0
  /// Probes that a silent member answered only over a stream.
  public var streamAnswers = 0
  /// Silent members that this node began to probe.
  public var suspicions = 0
  /// Members that this node suspected because they answered no probe.
  public var accusationsOut = 0
  /// Members that this node itself declared down.
  public var verdictsOut = 0
  /// Members that this node declared down after a single observer's suspicion outlasted its grace
  /// period.
  public var loneVerdicts = 0
  /// Times that this node checked a report that a member is down by pinging the member.
  public var challengesOut = 0
  /// Times that a member refuted a report that it is down while this node was checking the report.
  public var challengesRefuted = 0
  /// Times that this process woke up an interval or more too late.
  public var pauses = 0
  /// Replication and lock requests sent, including those relayed for other members.
  public var requestsOut = 0
  /// Locks that this node obtained.
  public var locksGranted = 0
  /// Locks that this node gave up because another member held them or had a promise for them.
  public var locksContested = 0
  /// Replication and lock requests received, including those to be relayed to other members.
  public var requestsIn = 0
  /// Replies to replication and lock requests that this node has received.
  public var repliesIn = 0
  /// Updates to other members' keys that this node applied.
  public var entriesIn = 0
  /// Keys sent, by packet or stream.
  public var entriesOut = 0
  /// Times that this node dropped its own old tombstones.
  public var compactions = 0
  /// Updates about an expired member that were rejected because of its tombstone.
  public var gravesHit = 0
  /// Snapshots applied.
  public var snapshotsIn = 0
  /// Streams opened because packets failed to deliver a peer's state.
  public var streamFallbacks = 0
  /// Times that this node refuted a suspicion or a report that it is down.
  public var refutations = 0
  /// Members that came back after they were declared down or had left.
  public var flaps = 0
  /// Packets not sent because the queue was full.
  public var packetsDiscarded = 0
  /// Updates refused because a configured limit was reached.
  public var stateRefused = 0
  /// Received messages that were dropped, by reason.
  public var drops = Drops()

  /// Creates metrics with all counters at zero.
  public init() {}

  /// Why a received message, or a part of it, was dropped.
  public enum DropReason: Int, Sendable, Hashable, CaseIterable {
    /// The message is shorter than a header.
    case tooShort
    /// The message does not begin with the protocol's magic byte.
    case wrongMagic
    /// The message has a protocol version that this node does not support.
    case wrongVersion
    /// The message is encrypted, and this node has no keys.
    case sealed
    /// The message comes from a cluster with a different label.
    case wrongLabel
    /// The message is of an unknown kind.
    case unknownKind
    /// The message violates the wire format.
    case malformed
    /// The message contains a name or key that is not UTF-8.
    case notUTF8
    /// The update builds on a version that this node does not have yet.
    case gap
    /// The update was prepared for another replica, and applying it could lose a deletion.
    case refused
    /// The update is about an expired member or a previous instance.
    case stale
    /// The update is about a member whose identifier on the wire collides with another member's.
    case keyCollision
    /// Accepting the message would exceed a limit.
    case limit
    /// The message comes from this node itself.
    case fromSelf
    /// The message is meant for another member, or for a previous instance of this node.
    case misdirected
    /// The message comes from another host, and this node admits only its own.
    case otherHost
  }

  /// A count for each ``DropReason``.
  public struct Drops: Sendable, Hashable {
    private var counts = [Int](repeating: 0, count: DropReason.allCases.count)

    /// Creates a value with all counts at zero.
    public init() {}

    /// The number of messages dropped for `reason`.
    public subscript(reason: DropReason) -> Int {
      get { counts[reason.rawValue] }
      set { counts[reason.rawValue] = newValue }
    }

    /// The number of messages dropped for any reason.
    public var total: Int { counts.reduce(0, +) }
  }
}

extension GossipMetrics.Drops: CustomStringConvertible {
  /// The reasons that occurred with their counts, such as `gap 2, stale 1`, or `none`.
  public var description: String {
    let parts = GossipMetrics.DropReason.allCases.filter { self[$0] > 0 }.map {
      "\($0) \(self[$0])"
    }
    return parts.isEmpty ? "none" : parts.joined(separator: ", ")
  }
}

extension GossipMetrics: CustomStringConvertible {
  /// The most important counters on one line.
  public var description: String {
    """
    packets \(packetsIn) in, \(packetsOut) out; bytes \(packetBytesIn) in, \(packetBytesOut) out; \
    streams \(streamsIn) in, \(streamsOut) out; \
    stream bytes \(streamBytesIn) in, \(streamBytesOut) out; \
    entries \(entriesIn) in, \(entriesOut) out; drops: \(drops)
    """
  }
}
