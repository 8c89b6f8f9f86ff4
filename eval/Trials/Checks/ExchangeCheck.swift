package import GrapevineCore
package import GrapevineSimulation

/// Checks that one input causes no more packets of each kind than the protocol needs.
///
/// It trusts the engine's counts of pushes, observed members, suspected members, zones,
/// replication waits and lock packets. It also trusts the engine to say whether an address belongs
/// to a member.
package final class ExchangeCheck: FullCheck, Check {
  package static var name: String { "exchanges" }
  package static var guarantee: String {
    "an input causes no more packets of a kind than the protocol needs, and a stranger's packet is "
      + "answered with at most eight times its bytes, or with one packet"
  }

  /// The number of packets of each kind sent since the last input.
  ///
  /// All nodes share these counts, because the simulation drains one node's outputs at a time.
  private var counts = [Int](repeating: 0, count: PacketKind.allCases.count + 1)
  private var packets: [(target: Endpoint, size: Int)] = []
  /// The same for each ``PacketRole``; shared pushes count in bytes.
  private var roleCounts: [Int] = Array(repeating: 0, count: PacketRole.allCases.count)
  /// The members that joined during the last input.
  private var newMembers: [MemberKey] = []
  private var states = PerNode<State>()

  private struct State {
    var limits: PacketLimits
    var pushCount = 0
    var observedCount = 0
    var takeoverCount = 0
    var zones: (named: Int, unnamed: Int) = (1, 0)
    var statusPushes: (start: Instant, count: Int, limit: Int) = (.zero, 0, 0)
    var linkPingAllowedAt: Instant = .zero
  }

  /// The work that an engine had in progress during an input.
  private struct Load {
    /// The number of pushes that the engine started for this input.
    var newPushCount: Int
    var observedCount: Int
    /// The number of suspects that the engine may have pinged, round robin or in an exit check.
    var suspectedCount: Int
    var replicationWaitCount: Int
    var lockPacketLimit: Int
    var seedCallLimit: Int
    var leaveNoticeLimit: Int
    /// The number of contested names whose current holders are being probed.
    var takeoverCount: Int
  }

  package func didStart(_ node: Int) {
    let configuration = simulation.nodes[node].configuration
    states.reset(node, State(limits: PacketLimits(configuration)))
  }

  package func didSend(_ packet: [UInt8], from node: Int, to target: Endpoint) {
    // Ignore message packets, which are paced by their window and rate, not by inputs.
    guard !packet.isChannelPacket else { return }
    packets.append((target, packet.count))
    if let role = PacketRole(packet) {
      roleCounts[role.rawValue] += role == .sharedPush ? states[node].limits.charge(for: packet) : 1
      guard role == .statusPush else { return }
    }
    counts[Int(packet.kind?.rawValue ?? 0)] += 1
  }

  package func didEmit(_ event: EngineEvent, by node: Int) {
    switch event {
    case .member(.joined(let id)), .member(.replaced(_, by: let id)):
      newMembers.append(MemberKey(id))
    default: break
    }
  }

  package func didHandle(_ input: Input, _ engine: Engine, at node: Int) {
    let newPushCount = engine.node.outbox.metrics.pushesOut - states[node].pushCount
    let zones = engine.node.zoneCounts
    if !packets.isEmpty {
      let load = Load(
        newPushCount: newPushCount,
        observedCount: max(states[node].observedCount, engine.observedCount),
        suspectedCount: min(engine.suspectedCount, SuspicionList.pingBatchLimit)
          + engine.exitCheckCount,
        replicationWaitCount: engine.replicationWaitCount,
        lockPacketLimit: engine.lockPacketLimit,
        seedCallLimit: engine.seedCallLimit,
        leaveNoticeLimit: engine.leaveNoticeLimit,
        takeoverCount: max(states[node].takeoverCount, engine.takeoverCount)
      )
      states[node].limits.otherZoneCount = max(states[node].zones.named, zones.named) - 1
      states[node].limits.circleCount = 1 + max(states[node].zones.unnamed, zones.unnamed)
      verifyRoles(input, states[node].limits, load, at: node)
      verify(input, states[node].limits, load, at: node)
      if packets.count > 1, case .datagram(_, let size, let source) = input {
        verifyAnswer(to: source, size, engine, at: node)
      }
      packets.removeAll(keepingCapacity: true)
      for kind in counts.indices { counts[kind] = 0 }
      for role in roleCounts.indices { roleCounts[role] = 0 }
    }
    if !newMembers.isEmpty { newMembers.removeAll(keepingCapacity: true) }
    states[node].zones = zones
    states[node].pushCount += newPushCount
    states[node].observedCount = engine.observedCount
    states[node].takeoverCount = engine.takeoverCount
  }

  private func verifyRoles(_ input: Input, _ limits: PacketLimits, _ load: Load, at node: Int) {
    let now = simulation.clockReading(of: node)
    // The shortest interval is nine tenths of the setting, so this time touches at most two.
    if now.since(states[node].statusPushes.start) >= limits.interval.tenth * 9 {
      states[node].statusPushes = (now, 0, 0)
    }
    states[node].statusPushes.count += roleCounts[PacketRole.statusPush.rawValue]
    for role in PacketRole.allCases {
      var (count, limit) = (roleCounts[role.rawValue], limits.limit(of: role, after: input, load))
      if role == .statusPush {
        // Earlier pushes may have gone to zones that are lost by now.
        states[node].statusPushes.limit = max(states[node].statusPushes.limit, limit)
        (_, count, limit) = states[node].statusPushes
      }
      let unit = role == .sharedPush ? "bytes" : "packets"
      if count > limit { fail(node, "sent \(count) \(unit) as \(role): \(limit) are allowed") }
    }
    // The pings that measure the link come on top, but only after a pause.
    let ping = Int(PacketKind.ping.rawValue)
    let excess = max(
      counts[ping] - limits.limit(of: .ping, after: input, load),
      counts.reduce(0, +) - limits.limit(after: input, load)
    )
    guard excess > 0, now >= states[node].linkPingAllowedAt else { return }
    counts[ping] -= min(counts[ping], LinkMonitor.neighborLimit)
    states[node].linkPingAllowedAt = now.advanced(by: LinkMonitor.pingPause)
  }

  private func verify(_ input: Input, _ limits: PacketLimits, _ load: Load, at node: Int) {
    if counts[0] > 0 { fail(node, "sent packets of an unknown kind") }
    for kind in PacketKind.allCases {
      let count = counts[Int(kind.rawValue)]
      guard count > 0 else { continue }
      let limit = limits.limit(of: kind, after: input, load)
      if count > limit {
        fail(node, "sent \(count) packets of kind \(kind) after \(input): \(limit) are allowed")
      }
    }
    let (count, limit) = (counts.reduce(0, +), limits.limit(after: input, load))
    if count > limit {
      fail(node, "sent \(count) packets after \(input): \(limit) are allowed")
    }
  }

  /// Checks the amplification limit for replies to an unverified source address.
  private func verifyAnswer(to source: Endpoint, _ size: Int, _ engine: Engine, at node: Int) {
    var sum = 0
    for packet in packets where packet.target == source { sum += packet.size }
    let limit = max(8 * size, simulation.nodes[node].configuration.maximumPacketSize)
    guard sum > limit, !engine.hasMember(at: source, besides: newMembers) else { return }
    fail(
      node,
      "answered \(size) bytes from \(source), which is no member's address, with \(sum) bytes: "
        + "\(limit) are allowed"
    )
  }
}

extension ExchangeCheck {
  /// The maximum number of packets that one input can justify.
  private struct PacketLimits {
    let burst: Int
    let fanout: Int
    /// The number of trees in one push, including the extra one under packet loss.
    let treeCount: Int
    /// The zones that get one copy of each tree.
    var otherZoneCount: Int = 0
    /// The groups that each get a whole tree: a node's own zone, and the members without one.
    var circleCount: Int = 1
    /// The number of pings sent to verify down reports from other nodes.
    let challenges: Int
    /// The number of `pingRequest` packets needed if all probe slots are in use.
    let relays: Int
    /// The number of relays for one request.
    let relayCount: Int
    /// The heartbeats per round.
    ///
    /// Each observer may get two heartbeats, one scheduled and one early, and so may one random
    /// member. After a mass failure, one more heartbeat goes to a member that has been heard from
    /// since. One goes to a relay, and the last to an unreachable member or a seed address.
    let heartbeats: Int
    let observerCount: Int
    let interval: TimeAmount
    let pushLimit: Int
    let packetSize: Int

    /// The bytes of one shared push, which may go to every member if it is small.
    var sharedPush: Int { (circleCount * fanout + otherZoneCount) * packetSize }
    /// The number of packets in one push.
    var push: Int { treeCount * (circleCount * fanout + otherZoneCount) }

    init(_ configuration: GossipConfiguration) {
      burst = configuration.burst
      fanout = configuration.pushFanout
      treeCount = configuration.pushRedundancy + 1
      challenges = configuration.verificationLimit
      relays = configuration.verificationLimit * configuration.relayCount
      relayCount = configuration.relayCount
      heartbeats = 2 * configuration.observerCount + 5
      observerCount = configuration.observerCount
      interval = TimeAmount(configuration.interval)
      pushLimit = configuration.pushLimit
      packetSize = configuration.maximumPacketSize
    }

    /// Returns the bytes that a shared push counts for, with the headers of IP and UDP.
    ///
    /// A tree may be four times `fanout` wide.
    func charge(for packet: [UInt8]) -> Int { min(packet.count + 28, packetSize / 4) }

    /// Returns the limit for one input, or for two intervals in the case of status pushes.
    func limit(of role: PacketRole, after input: Input, _ load: Load) -> Int {
      switch (role, input) {
      case (.statusPush, _): 2 * pushLimit * push
      case (.sharedPush, .datagram(.push, _, _)):
        load.newPushCount * sharedPush + fanout * packetSize
      case (.sharedPush, _): load.newPushCount * sharedPush
      case (.piece, .datagram(.digest, _, _)): PullRequest.windowLimit
      case (.pull, .datagram), (.pull, .deadline): LinkMonitor.neighborLimit
      case (.hint, .deadline):
        circleCount * observerCount + min(2, otherZoneCount) + Hints.askerLimit
      case (.piece, _), (.pull, _), (.hint, _): 0
      }
    }

    /// Returns the limit for all kinds together, or `.max` if only the per-kind limits apply.
    func limit(after input: Input, _ load: Load) -> Int {
      switch input {
      case .datagram(.digest, _, _): burst + load.newPushCount * push
      case .datagram(.pingRequest, _, _): 1
      default: .max
      }
    }

    func limit(of kind: PacketKind, after input: Input, _ load: Load) -> Int {
      let pushes = load.newPushCount * push
      switch input {
      case .start: return 0
      // A wait for replication asks at once.
      case .call where kind == .request:
        return load.replicationWaitCount * InquiryBatch.memberLimit * (1 + relayCount)
      // Local changes are pushed immediately.
      case .call, .update: return kind == .push ? pushes : 0
      case .stream:
        return switch kind {
        case .push: pushes
        case .ping: challenges + 1
        case .pingRequest: relayCount
        default: 0
        }
      case .deadline: return limitAtDeadline(of: kind, load)
      case .datagram(let cause, _, _):
        return cause.map { limit(of: kind, causedBy: $0, pushes) } ?? 0
      }
    }

    private func limitAtDeadline(of kind: PacketKind, _ load: Load) -> Int {
      switch kind {
      case .heartbeat: heartbeats + load.seedCallLimit
      case .push: load.newPushCount * push
      // Pings go to silent members, suspects that must be notified, holders of contested names, and
      // a few members whose reachability is being tested. Observers are told a new cluster ID.
      case .ping:
        load.observedCount + load.suspectedCount + load.takeoverCount + 2 * challenges + 2
          + observerCount + load.leaveNoticeLimit
      case .pingRequest: relays + load.takeoverCount * relayCount
      // Each request may also be sent through relays.
      case .request:
        (load.replicationWaitCount * InquiryBatch.memberLimit + load.lockPacketLimit)
          * (1 + relayCount)
      // Lock releases.
      case .reply: load.lockPacketLimit
      case .ack: load.leaveNoticeLimit
      case .digest, .delta: 0
      }
    }

    /// Returns the limit for packets of `kind` in response to a packet of kind `cause`.
    ///
    /// Any update may trigger an immediate refutation, or a ping to a member that is reported as
    /// down.
    private func limit(of kind: PacketKind, causedBy cause: PacketKind, _ pushes: Int) -> Int {
      switch (cause, kind) {
      // A peer that lacks many members gets a heartbeat in reply.
      case (.heartbeat, .digest), (.heartbeat, .heartbeat): 1
      case (.digest, .delta), (.digest, .digest), (.digest, .ping): burst
      case (.digest, .push), (.delta, .push), (.ping, .push), (.ack, .push): pushes
      case (.delta, .delta), (.delta, .digest): 1
      case (.delta, .ping): burst + challenges + 1
      // A new member claims a name in use, so relays probe the current holder.
      case (.delta, .pingRequest), (.push, .pingRequest): relayCount
      case (.push, .push): fanout + pushes
      case (.push, .digest): 1
      case (.push, .ping): challenges + 1
      case (.ping, .ack), (.request, .reply): 1
      // A request for another member is forwarded, and so is its reply.
      case (.request, .request): 1 + relayCount
      case (.reply, .reply): 1
      case (.pingRequest, .ping), (.pingRequest, .ack): 1
      // If a member sends from an unexpected address, the node pings both the new and the known
      // address.
      case (.heartbeat, .ping): 2
      // An unknown sender is asked to introduce itself, and gets a heartbeat if it is admitted.
      case (.request, .ping), (.ack, .heartbeat): 1
      // A relayed ack is forwarded. A member that refuted its tombstone is asked for its state.
      case (.ack, .ack), (.ack, .digest), (.ack, .ping): 1
      default: 0
      }
    }
  }
}
