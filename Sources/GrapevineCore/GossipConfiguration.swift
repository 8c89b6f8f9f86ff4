/// The protocol's settings: every interval, size and limit, with its default.
///
/// All nodes of a cluster should share ``label``, ``interval`` and ``observerCount``. The rest may
/// differ from node to node. Each setting names the range that ``validate()`` accepts.
public struct GossipConfiguration: Sendable, Hashable {
  /// The time between two scheduled heartbeats, 10 ms to 1 h.
  ///
  /// Each interval varies by up to 10 % either way. Failure detection time and idle traffic scale
  /// with this setting.
  public var interval: Duration = .milliseconds(500)

  /// The cluster's label, 1 to 255 bytes; nil for none.
  ///
  /// Nodes form a cluster only if they have the same label, or if none of them has a label. The
  /// label prevents accidents; it is not a secret.
  ///
  /// Leading and trailing white space, such as a file's final newline, is ignored.
  public var label: String?

  /// The largest UDP payload that the node sends, in bytes, 512 to 65,507.
  ///
  /// The default fits every IPv6 path: 1,280 bytes minus 48 for the headers. The kernel fragments
  /// packets that exceed the path's MTU, and many networks drop fragments. The node accepts larger
  /// packets from others.
  public var maximumPacketSize = 1_232

  /// The maximum number of packets sent in answer to one received packet, 1 to 64.
  ///
  /// A single entry of up to 32 KiB is sent whole, even if it needs more packets.
  public var burst = 8

  /// The maximum number of packets queued for sending, 64 to 1,048,576.
  ///
  /// Further packets are dropped and counted.
  public var packetQueueLimit = 4_096

  /// The size in bytes above which updates are sent over TCP, 1 KiB to 1 GiB.
  ///
  /// A peer that lacks less data than this is normally updated over UDP.
  public var streamThreshold = 32_768

  /// The timeout for connection attempts and for streams that make no progress, 100 ms to 10 min.
  public var streamTimeout: Duration = .seconds(10)

  /// The maximum number of bytes that one stream queues for its socket, 64 KiB to 1 GiB.
  public var streamQueueLimit = 262_144

  /// The maximum number of bytes buffered in each direction across all streams, 1 MiB to 1 TiB.
  ///
  /// For input, the limit applies to incomplete messages. Over the limit, the node closes the
  /// stream whose message has been incomplete the longest.
  ///
  /// For output, the limit applies to queued data. Over the limit, the node stops producing more.
  ///
  /// One message of the largest size always fits.
  public var streamMemoryLimit = 8_388_608

  /// The maximum number of open inbound streams, 1 to 65,536; further peers are asked to retry.
  public var inboundStreamLimit = 64

  /// The maximum number of open outbound streams, 1 to 65,536; further streams wait.
  ///
  /// Liveness connections and the checks for exits and for a mute node have limits of their own.
  public var outboundStreamLimit = 8

  /// The time that a name's holder gets to prove that it is alive, 10 ms to 10 min.
  ///
  /// If the holder doesn't answer in time, another node may take the name.
  ///
  /// Raising ``suspicionGrace`` lets locks survive longer pauses. The timeout then grows to cover
  /// the longest such pause.
  public var nameCheckTimeout: Duration = .seconds(2)

  /// The maximum number of addresses that the node remembers as seeds, 1 to 1,048,576.
  ///
  /// At the limit, the oldest address is dropped.
  public var seedLimit = 1_024

  /// The maximum number of joins in progress or waiting, 1 to 1,048,576.
  ///
  /// Further joins fail with `busy`.
  public var joinLimit = 1_024

  /// How many members observe each member's heartbeats, 1 to 8.
  ///
  /// Heartbeats go to the observers round robin. With three observers, two can agree on a crash
  /// while the third is down or cut off.
  public var observerCount = 3

  /// Whether to detect a member's process exit within milliseconds, instead of waiting for missed
  /// heartbeats.
  ///
  /// Each observer then keeps an idle TCP connection to the member. This uses about twice
  /// ``observerCount`` file descriptors on each node.
  public var fastDetection = true

  /// Whether changes are pushed along a tree immediately, or spread only through heartbeats and
  /// pulls.
  public var push = PushMode.tree

  /// The number of branches at each level of a push tree, 2 to 16.
  ///
  /// With eight branches, a status reaches 64 members in two hops and 4,096 in four. A change of
  /// keys takes up to four times as many branches. It goes straight to every member if that takes
  /// no more bytes than this many full packets.
  public var pushFanout = 8

  /// The number of different trees along which each push is sent, 1 to 4.
  ///
  /// With two trees, a lost packet rarely makes a member miss the push. A node that sees packet
  /// loss may add more. A value takes one tree if it exceeds 18 kB, or if the link has a queue.
  /// Without UDP, every push to nine or more members takes one tree.
  public var pushRedundancy = 2

  /// The maximum number of hops that a push travels, 1 to 64.
  public var pushHopLimit = 16

  /// The number of changes at once above which the cluster is busy, 1 to 1,000.
  ///
  /// The cluster is also busy above three times as many changes in an interval. The changes of
  /// different members then share their pushes. This is also the maximum number of pushes about
  /// statuses and new members that a node starts in an interval.
  public var pushLimit = 20

  /// The burst limit, in packets, for pushes about other members' status, 16 to 4,096.
  ///
  /// The budget refills within four intervals. It bounds what a node sends when many members go
  /// down or come up together; heartbeats then carry the rest.
  public var membershipPushLimit = 24

  /// The minimum time between two pushes, up to 1 s.
  ///
  /// Changes made during this time are batched into the next push, unless they react to another
  /// member's change.
  public var pushPause: Duration = .milliseconds(10)

  /// The phi at which an observer probes a silent member, 1 to 64.
  ///
  /// A higher value detects crashes more slowly and causes fewer false alarms. A phi of 8 means
  /// that a live member stays silent this long once in 10⁸ times.
  public var suspicionThreshold = 8

  /// How many gaps between a member's heartbeats an observer keeps to compute phi, 4 to 1,024.
  ///
  /// The default covers a minute and a half, or half a minute under heavy loss. That is long enough
  /// to recognize a lossy path, and short enough to follow changes.
  ///
  /// A node needs at least 16 gaps to estimate loss, so keep this value times ``observerCount``
  /// well above 16. Otherwise the node never notices heavy loss, and keeps sending each heartbeat
  /// to only one observer.
  public var arrivalWindow = 64

  /// The number of silent intervals that triggers a probe regardless of phi, 3 to 1,000.
  ///
  /// Intervals in which the heartbeat goes to another observer don't count.
  public var silenceLimit = 20

  /// The number of relays for an indirect probe of a silent member, up to 16.
  public var relayCount = 3

  /// The maximum number of silent members that a node probes at a time, 1 to 1,024.
  ///
  /// This bounds the traffic after a mass failure. Further silent members are probed later.
  public var verificationLimit = 5

  /// The maximum number of indirect probes and other relayed requests that await an answer, 16 to
  /// 65,536.
  ///
  /// This setting also bounds how many requests a node sends through relays in an interval.
  public var relayLimit = 256

  /// How many intervals a member gets to refute a suspicion before it is declared down, 1 to 100.
  ///
  /// The grace period starts when a second observer suspects the member. It is never shorter than
  /// two intervals or eight round trips.
  ///
  /// If all nodes use a longer grace period, locks survive longer pauses.
  public var suspicionGrace = 2

  /// The grace period for a member that only one observer suspects, 1 to 1,000 intervals.
  ///
  /// The member is declared down unless it refutes the suspicion within this time.
  public var singleSuspicionGrace = 20

  /// For how many intervals an observer is slower to suspect a member that refuted its suspicion,
  /// up to 10,000.
  ///
  /// The observer doubles its threshold for that member, so that one bad link does not cause
  /// repeated suspicions.
  public var flapPenaltySpan = 120

  /// The largest factor by which a node raises its own ``suspicionThreshold``, 1 to 64.
  ///
  /// A node raises the threshold while its timers fire late.
  public var healthLimit = 8

  /// The maximum number of concurrent calls of `waitForReplication`, 1 to 1,048,576.
  ///
  /// Further calls fail with `busy`.
  public var replicationWaitLimit = 1_024

  /// How long a node waits before it begins to acquire locks, 1 ms to 10 min.
  ///
  /// The wait starts when the node starts, meets its first peer, or loses its locks because it was
  /// paused. It gives the node and the other members time to discover each other.
  public var lockGrace: Duration = .seconds(2)

  /// How long a node without a lease waits before it takes locks anyway, 0 to 1 day.
  ///
  /// With nil, it never does, so a key has one holder. With any other value, the node also keeps
  /// its locks without a lease, and a key can have a holder on each side of a partition. Rings with
  /// `majorityOf` or with their own store ignore it, and so do nodes with ``stopsInMinority``.
  public var minorityWait: Duration?

  /// Whether a node isn't ready, unless it is with at least half of its cluster.
  ///
  /// That also holds back a new node until it has found its cluster. A node with seeds founds a
  /// cluster only if its own address is among them, most of them answer, and none refuses it. Set
  /// this on all nodes.
  public var stopsInMinority: Bool = false

  /// The maximum number of locks for which a node remembers the last epoch, 1 to 16,777,216.
  ///
  /// Over the limit, new epochs are higher than necessary.
  public var lockMemoryLimit = 65_536

  /// The number of old tombstones at which a node compacts its state, 1 to 2³⁰.
  ///
  /// A tombstone is old once it has reached ``tombstoneAge``.
  public var compactThreshold = 500

  /// The age at which a deleted key's tombstone may be dropped, up to a year.
  public var tombstoneAge: Duration = .seconds(60)

  /// How long a member stays known after it left or was declared down, 1 ms to a year.
  public var memberExpiry: Duration = .seconds(60)

  /// How long a member tombstone is kept, 1 ms to a year.
  ///
  /// The tombstone keeps outdated state from bringing an expired member back. The effective
  /// lifetime is at least ``memberExpiry``.
  public var memberTombstoneLifetime: Duration = .seconds(86_400)

  /// The maximum number of member tombstones that are kept, 1 to 16,777,216.
  ///
  /// At the limit, the oldest tombstone is dropped.
  public var memberTombstoneLimit = 4_096

  /// The maximum number of members that a node stores, itself included, 2 to 16,777,216.
  public var memberLimit = 100_000

  /// The maximum number of keys that one member may have, 1 to 2³⁰.
  ///
  /// Tombstones of deleted keys count toward the limit, but never cause a new key to be refused. At
  /// the limit, the node drops the older half of its tombstones, even if they haven't reached
  /// ``tombstoneAge``.
  public var entryLimit = 1_000_000

  /// The largest key, in bytes of UTF-8, 1 to 65,535.
  public var keySizeLimit = 1_024

  /// The largest value, in bytes, up to 8 MiB.
  public var valueSizeLimit = 1_048_576

  /// The maximum number of bytes of other members' state that a node stores, bookkeeping included,
  /// up to 2⁴⁶.
  ///
  /// New state over the limit is refused, counted, and logged once for each member.
  public var remoteStateLimit = 1_073_741_824

  /// The limits of `broadcast`, `send` and `ask`.
  public var messages = Messages()

  /// Whether packets travel over connections instead of UDP; it follows from the node's transport.
  package var sendsOverConnections: Bool = false

  /// The node's zone; programs set it beside the node's name, where no preset replaces it.
  package var zone: String?

  /// The smallest ``maximumPacketSize`` allowed.
  package static let packetSizeMinimum = 512

  /// Creates a configuration with the defaults.
  public init() {}
}

/// How a node's changes travel through the cluster.
public enum PushMode: String, Sendable, Hashable, Codable, CaseIterable {
  /// Each change is sent along a tree of members as soon as it is made.
  case tree
  /// Heartbeats and pulls carry all changes: plain Scuttlebutt.
  case off
}
