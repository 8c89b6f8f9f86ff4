import GrapevineCore

/// Counts what an engine sends for each input, kind by kind, and holds it against the most that the
/// protocol has use for.
///
/// It trusts the engine on how many pushes it began, whom it observes, accuses, asks for a spread
/// and claims locks with, when its interval began, and whether an address is a member's.
package final class ExchangeCheck: Check {
  package override class var name: String { "exchanges" }
  package override class var reason: String {
    "an input causes no more packets of a kind than the protocol needs, and a stranger's packet is "
      + "answered with at most eight times its bytes, or with one packet"
  }

  /// What went out since the last input, of all nodes: engines are pulled dry one by one.
  private var counts = [Int](repeating: 0, count: PacketKind.allCases.count + 1)
  private var packets: [(target: Endpoint, size: Int)] = []
  /// Who became a member by the last input.
  private var newcomers: [MemberKey] = []
  private var states = PerNode<State>()

  private struct State {
    let bound: Bound
    var pushCount = 0
    /// Pushes that had begun when the interval did.
    var pushCountAtRound = 0
    var round: UInt64 = 0
    var observedCount = 0
    var takeoverCount = 0

    /// Notes what an engine is busy with now; returns the pushes of the interval if they are too
    /// many.
    mutating func note(_ engine: Engine, _ begunCount: Int) -> Int? {
      pushCount += begunCount
      observedCount = engine.observedCount
      takeoverCount = engine.takeoverCount
      if engine.roundNumber != round {
        round = engine.roundNumber
        pushCountAtRound = pushCount
      }
      let count = pushCount - pushCountAtRound
      return count > bound.pushLimit ? count : nil
    }
  }

  /// What an engine was busy with.
  private struct Load {
    /// Pushes that it began with this input.
    var begunCount: Int
    var observedCount: Int
    /// Suspected members that it may have asked, in turn or to check an exit.
    var suspectedCount: Int
    var spreadCount: Int
    var lockPacketLimit: Int
    /// Names whose holders are asked whether they live.
    var takeoverCount: Int
  }

  override func started(_ node: Int) {
    states.begin(node, State(bound: Bound(simulation.nodes[node].configuration)))
  }

  override func sent(_ packet: [UInt8], from node: Int, to target: Endpoint) {
    // Messages are paced by their window and rate, not by inputs.
    guard !packet.isOfChannel else { return }
    counts[Int(packet.kind?.rawValue ?? 0)] += 1
    packets.append((target, packet.count))
  }

  override func told(_ event: EngineEvent, by node: Int) {
    switch event {
    case .member(.joined(let id)), .member(.replaced(_, by: let id)):
      newcomers.append(MemberKey(id))
    default: break
    }
  }

  override func took(_ input: Input, _ engine: Engine, at node: Int) {
    let begunCount = engine.node.outbox.metrics.pushesOut - states[node].pushCount
    if !packets.isEmpty {
      let load = Load(
        begunCount: begunCount,
        observedCount: max(states[node].observedCount, engine.observedCount),
        suspectedCount: min(engine.suspectedCount, SuspicionList.askLimit) + engine.exitCheckCount,
        spreadCount: engine.spreadCount,
        lockPacketLimit: engine.lockPacketLimit,
        takeoverCount: max(states[node].takeoverCount, engine.takeoverCount)
      )
      verify(input, states[node].bound, load, at: node)
      if packets.count > 1, case .datagram(_, let size, let source) = input {
        verifyAnswer(to: source, size, engine, at: node)
      }
      packets.removeAll(keepingCapacity: true)
      for kind in counts.indices { counts[kind] = 0 }
    }
    if !newcomers.isEmpty { newcomers.removeAll(keepingCapacity: true) }
    if let count = states[node].note(engine, begunCount) {
      let limit = states[node].bound.pushLimit
      fail(node, "began \(count) pushes in an interval: \(limit) are allowed")
    }
  }

  private func verify(_ input: Input, _ bound: Bound, _ load: Load, at node: Int) {
    if counts[0] > 0 { fail(node, "sent packets of an unknown kind") }
    for kind in PacketKind.allCases {
      let count = counts[Int(kind.rawValue)]
      guard count > 0 else { continue }
      let limit = bound.limit(of: kind, after: input, load)
      if count > limit {
        fail(node, "sent \(count) packets of kind \(kind) after \(input): \(limit) are allowed")
      }
    }
    let limit = bound.limit(after: input)
    if packets.count > limit {
      fail(node, "sent \(packets.count) packets after \(input): \(limit) are allowed")
    }
  }

  /// Demands that little goes to an address of which nothing is known but that a packet names it.
  private func verifyAnswer(to source: Endpoint, _ size: Int, _ engine: Engine, at node: Int) {
    var sum = 0
    for packet in packets where packet.target == source { sum += packet.size }
    let limit = max(8 * size, simulation.nodes[node].configuration.maximumPacketSize)
    guard sum > limit, !engine.hasMember(at: source, besides: newcomers) else { return }
    fail(
      node,
      "answered \(size) bytes from \(source), which is no member's address, with \(sum) bytes: "
        + "\(limit) are allowed"
    )
  }
}

extension ExchangeCheck {
  /// The most packets that one input has a use for.
  private struct Bound {
    let burst: Int
    let pushLimit: Int
    let fanout: Int
    /// Packets of one push: it takes a tree more than usual where packets are seen to be lost.
    let push: Int
    /// Verdicts that came from elsewhere, each put to the member that it is about.
    let challenges: Int
    /// Requests to ping those that are looked into at a time.
    let relays: Int
    /// Members that pass a question on.
    let relayCount: Int
    /// Scheduled and early ones to the observers, one each to a member of chance; one to a
    /// survivor, and one to a member that was lost.
    let heartbeats: Int

    init(_ configuration: GossipConfiguration) {
      burst = configuration.burst
      pushLimit = configuration.pushLimit
      fanout = configuration.pushFanout
      push = (configuration.pushRedundancy + 1) * configuration.pushFanout
      challenges = configuration.verificationLimit
      relays = configuration.verificationLimit * configuration.relayCount
      relayCount = configuration.relayCount
      heartbeats = 2 * configuration.observerCount + 4
    }

    /// The most of all kinds together; no bound of its own where the sum of the kinds is one.
    func limit(after input: Input) -> Int {
      switch input {
      case .datagram(.digest, _, _): burst
      case .datagram(.pingRequest, _, _): 1
      default: .max
      }
    }

    func limit(of kind: PacketKind, after input: Input, _ load: Load) -> Int {
      let pushes = load.begunCount * push
      switch input {
      case .start: return 0
      // News of one's own goes out at once.
      case .call, .update: return kind == .push ? pushes : 0
      case .stream:
        return switch kind {
        case .push: pushes
        case .ping: challenges + 1
        case .pingRequest: relayCount
        default: 0
        }
      case .deadline: return limitInTime(of: kind, load)
      case .datagram(let cause, _, _):
        return cause.map { limit(of: kind, afterA: $0, pushes) } ?? 0
      }
    }

    private func limitInTime(of kind: PacketKind, _ load: Load) -> Int {
      switch kind {
      case .heartbeat: heartbeats
      case .push: load.begunCount * push
      // The silent ones, those to be told what is held against them, those whose names are wanted,
      // and some that are asked whether they hear the node, or it them.
      case .ping: load.observedCount + load.suspectedCount + load.takeoverCount + 2 * challenges + 2
      case .pingRequest: relays + load.takeoverCount * relayCount
      // Each question may also go by way of others.
      case .request: (load.spreadCount * Question.chunk + load.lockPacketLimit) * (1 + relayCount)
      // Releases of locks.
      case .reply: load.lockPacketLimit
      case .digest, .delta, .ack: 0
      }
    }

    /// Any news may be of this node itself, which it refutes at once, or a verdict, which it puts
    /// to the member.
    private func limit(of kind: PacketKind, afterA cause: PacketKind, _ pushes: Int) -> Int {
      switch (cause, kind) {
      // A peer that lacks many members is told by a heartbeat.
      case (.heartbeat, .digest), (.heartbeat, .heartbeat): 1
      case (.digest, .delta), (.digest, .digest), (.digest, .ping): burst
      case (.delta, .push), (.ping, .push), (.ack, .push): pushes
      case (.delta, .delta), (.delta, .digest): 1
      case (.delta, .ping): burst + challenges + 1
      // A newcomer speaks for itself: others are asked whether the one that has its name lives.
      case (.delta, .pingRequest), (.push, .pingRequest): relayCount
      case (.push, .push): fanout + pushes
      case (.push, .digest): 1
      case (.push, .ping): challenges + 1
      case (.ping, .ack), (.request, .reply): 1
      // One that is for another is passed on, and its answer back.
      case (.request, .request): 1 + relayCount
      case (.reply, .reply): 1
      case (.pingRequest, .ping), (.pingRequest, .ack): 1
      // Who sends from elsewhere than its member's address is told that one, and asked there.
      case (.heartbeat, .ping): 2
      // One that answers for another is passed on; one that refuted its grave is asked for.
      case (.ack, .ack), (.ack, .digest), (.ack, .ping): 1
      default: 0
      }
    }
  }
}
