/// Keeps idle TCP connections to observed members, and decides whether a closed connection means
/// that the member's process crashed.
///
/// When a process crashes or exits, its kernel closes these connections cleanly (FIN). Nothing else
/// causes a clean close: nodes reset the connections they no longer need, firewalls reset or drop
/// connections, and members refuse connections that come through a proxy.
///
/// So a clean close counts as a process exit, and a reset does not. ``ExitChecks`` confirms the
/// exit before the member is declared down.
///
/// A node that has voters or stops in a minority connects to all members, if the limit allows.
/// Otherwise members that are killed together with their observers would look cut off. In a larger
/// cluster, the voters still connect to each other.
struct Liveness: Sendable {
  /// This node's connection to a member.
  private struct Watch: Sendable {
    enum State: Sendable, Hashable {
      case waiting(until: Instant)
      case connecting(StreamID)
      case open(StreamID, since: Instant)
    }

    let key: MemberKey
    var state: State
    /// The number of intervals to wait after the next failure.
    var backOffDelay = 1
    /// Whether the last established connection was closed cleanly.
    var showsExit: Bool = false
    /// Whether the last attempt got no connection at all.
    var hasFailedToConnect: Bool = false
  }

  private var watches: [Watch] = []
  /// The connections accepted from this node's observers, oldest first.
  private var accepted: [(observer: MemberKey, stream: StreamID)] = []
  /// The member table's count of changes when `accepted` was last checked.
  private var membershipChanges: UInt64 = 0

  /// The maximum number of connections in each direction.
  static let limit = 32
  /// The longest back-off, in intervals.
  static let backOffLimit = 128

  /// The number of open connections that this node has made.
  var outboundCount: Int { watches.count { if case .open = $0.state { true } else { false } } }
  var inboundCount: Int { accepted.count }

  func showsExit(of key: MemberKey) -> Bool { watches.contains { $0.key == key && $0.showsExit } }

  /// Returns whether several attempts to connect to a member have failed.
  func failsToConnect(to key: MemberKey) -> Bool {
    watches.contains { $0.key == key && $0.hasFailedToConnect && $0.backOffDelay > 4 }
  }

  /// Connects to members that have been observed for a round, and resets connections that are no
  /// longer needed.
  mutating func runRound(
    observing observations: [Observation],
    voters: [MemberKey],
    _ node: inout LocalNode
  ) {
    guard node.configuration.fastDetection, node.phase == .active else { return }
    if membershipChanges != node.members.membershipChanges { dropDepartedObservers(&node) }
    let needsAll = node.configuration.stopsInMinority || !voters.isEmpty
    let watchesAll = needsAll && node.members.liveCount <= Self.limit
    let voters = voters.contains(node.key) ? voters : []
    for index in watches.indices.reversed() {
      let key = watches[index].key
      guard let slot = node.members.slot(of: key), node.members.isLive(slot),
        watchesAll || observations.index(of: key) != nil || voters.contains(key)
      else {
        Self.abort(watches.remove(at: index), &node.streams)
        continue
      }
      connectIfDue(index, to: slot, &node)
    }
    for observation in observations { watch(observation.key, now: node.clock) }
    for key in voters where key != node.key && node.members.isLive(key) {
      watch(key, now: node.clock)
    }
    guard watchesAll, watches.count < node.members.liveCount - 1 else { return }
    for key in node.livePeers { watch(key, now: node.clock) }
  }

  /// Connects at once to a member that takes part in a round of votes, if the limit allows.
  ///
  /// Claims would wait for a newcomer whose exit nobody sees, and it might count as a voter.
  mutating func watchNow(_ key: MemberKey, _ node: inout LocalNode) {
    guard node.configuration.fastDetection, node.phase == .active,
      node.members.liveCount <= Self.limit, key != node.key,
      let slot = node.members.slot(of: key), node.members.isLive(slot)
    else { return }
    watch(key, now: node.clock)
    if let index = watches.firstIndex(where: { $0.key == key }) {
      connectIfDue(index, to: slot, &node)
    }
  }

  private mutating func connectIfDue(_ index: Int, to slot: Int, _ node: inout LocalNode) {
    guard case .waiting(let time) = watches[index].state, time <= node.clock else { return }
    // Another handshake would add to the overload for which packets are waiting.
    guard node.connections.delay < node.interval.quarter else { return }
    watches[index].state = .connecting(node.open(.liveness, to: slot, for: .liveness))
  }

  private mutating func dropDepartedObservers(_ node: inout LocalNode) {
    membershipChanges = node.members.membershipChanges
    for index in accepted.indices.reversed() where !node.members.isLive(accepted[index].observer) {
      node.streams.abort(keptOpen: accepted.remove(at: index).stream)
    }
  }

  private mutating func watch(_ key: MemberKey, now: Instant) {
    guard watches.count < Self.limit, !watches.contains(where: { $0.key == key }) else { return }
    watches.append(Watch(key: key, state: .waiting(until: now)))
  }

  /// Resets all connections when this instance ends but its process keeps running.
  mutating func abortAll(_ streams: inout Streams) {
    for watch in watches { Self.abort(watch, &streams) }
    for connection in accepted { streams.abort(keptOpen: connection.stream) }
    self = Liveness()
  }

  private static func abort(_ watch: Watch, _ streams: inout Streams) {
    switch watch.state {
    case .waiting: break
    case .connecting(let stream): streams.close(stream, .abort)
    case .open(let stream, _): streams.abort(keptOpen: stream)
    }
  }
}

// MARK: Observer side

extension Liveness {
  /// Keeps a connection that `peer` accepted, if `peer` is the intended member.
  mutating func handleHello(from peer: MemberKey, on stream: StreamID, _ node: inout LocalNode) {
    guard let index = watches.firstIndex(where: { $0.state == .connecting(stream) }) else { return }
    watches[index].hasFailedToConnect = false
    let isIntendedPeer = watches[index].key == peer
    node.streams.close(stream, isIntendedPeer ? .keepOpen : .abort)
    guard isIntendedPeer else { return backOff(index, node) }
    (watches[index].state, watches[index].showsExit) = (.open(stream, since: node.clock), false)
  }

  /// Handles a connection that failed before its hello was answered.
  mutating func handleFailure(
    _ failure: JoinFailure,
    of session: StreamSession,
    _ node: inout LocalNode
  ) {
    guard let index = watches.firstIndex(where: { $0.state == .connecting(session.id) }) else {
      return
    }
    watches[index].hasFailedToConnect = session.phase == .connecting
    // Don't retry if the member has declined.
    guard failure == .closed else { return backOff(index, node) }
    watches[index].state = .waiting(until: .never)
  }

  /// Handles the close of an established connection, and returns the member if the close means that
  /// its process exited.
  mutating func handleClose(
    _ closure: StreamClosure,
    of stream: StreamID,
    _ node: inout LocalNode
  ) -> MemberKey? {
    accepted.removeAll { $0.stream == stream }
    for index in watches.indices {
      guard case .open(stream, let since) = watches[index].state else { continue }
      if node.clock.since(since) >= watches[index].backOffDelay * node.interval {
        watches[index].backOffDelay = 1
      }
      backOff(index, node)
      watches[index].showsExit = closure == .ended || Mutation.trustReset.isEnabled
      return watches[index].showsExit ? watches[index].key : nil
    }
    return nil
  }

  /// Resets an established connection that received data, because liveness connections must stay
  /// idle.
  mutating func handleBytes(on stream: StreamID, _ node: inout LocalNode) {
    let before = (outboundCount, inboundCount)
    _ = handleClose(.reset, of: stream, &node)
    if (outboundCount, inboundCount) != before { node.streams.abort(keptOpen: stream) }
  }

  private mutating func backOff(_ index: Int, _ node: LocalNode) {
    let delay = watches[index].backOffDelay
    watches[index].state = .waiting(until: node.clock.advanced(by: delay * node.interval))
    watches[index].backOffDelay = min(2 * delay, Self.backOffLimit)
  }
}

// MARK: Member side

extension Liveness {
  /// Returns the reason to refuse an observer's connection, or nil to accept it.
  ///
  /// `port` is the source port that the observer reports. If the connection's actual source port
  /// differs, the connection passed through a proxy.
  static func refusal(
    of session: StreamSession,
    by observer: MemberKey,
    from port: UInt16,
    _ node: inout LocalNode
  ) -> RefusalCode? {
    let isDirect = port == session.endpoint.port || Mutation.trustProxy.isEnabled
    guard node.configuration.fastDetection, node.phase == .active, isDirect else { return .closing }
    return node.members.isLive(observer) ? nil : .busy
  }

  /// Keeps an observer's connection open.
  ///
  /// The new connection replaces that observer's previous connection, if there is one. Otherwise,
  /// at the limit, it replaces the oldest connection.
  mutating func accept(_ stream: StreamID, for observer: MemberKey, _ streams: inout Streams) {
    let replaced =
      accepted.firstIndex { $0.observer == observer } ?? (accepted.count < Self.limit ? nil : 0)
    if let replaced { streams.abort(keptOpen: accepted.remove(at: replaced).stream) }
    streams.close(stream, .keepOpen)
    accepted.append((observer, stream))
  }
}
