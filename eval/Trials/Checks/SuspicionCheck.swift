package import GrapevineCore
package import GrapevineSimulation

/// Checks that a node pings a member often and long enough before it suspects that member.
///
/// A ping that the node sends as a relay counts too, because it looks like any other ping.
///
/// The check trusts the engine to report which members it suspects, and when it last heard from
/// each member.
package final class SuspicionCheck: FullCheck, Check {
  package static var name: String { "accusations" }
  package static var guarantee: String {
    "a node suspects only members that it has pinged twice since it last heard from them, the "
      + "first time at least an interval ago, or whose process has ended"
  }

  private struct Probe {
    /// The local time of the first ping since the node last heard from the member.
    var firstAt: Instant
    var count: Int
  }

  private struct State {
    var probes: [MemberKey: Probe] = [:]
    var suspicionCount = 0
    /// The members that the node already suspects, with their incarnations.
    var suspected: [MemberKey: UInt64] = [:]
  }

  /// The members pinged since the last input.
  ///
  /// All nodes share this list, because the simulation drains one node's outputs at a time.
  private var pinged: [MemberKey] = []
  private var states = PerNode<State>()

  package func didStart(_ node: Int) {
    states.reset(node, State())
  }

  package func didSend(_ packet: [UInt8], from node: Int, to target: Endpoint) {
    guard packet.kind == .ping, packet.count == PacketHeader.size + Ping.headerSize else { return }
    var reader = WireReader(PacketHeader.size..<packet.count)
    if let ping = try? Ping.read(packet.span, &reader) { pinged.append(ping.target) }
  }

  package func didHandle(_ input: Input, _ engine: Engine, at node: Int) {
    if engine.node.outbox.metrics.accusationsOut != states[node].suspicionCount {
      states[node].suspicionCount = engine.node.outbox.metrics.accusationsOut
      verify(engine, after: input, at: node)
    }
    guard !pinged.isEmpty else { return }
    let reading = simulation.clockReading(of: node)
    for key in pinged {
      let known = states[node].probes[key]
      if let known, known.firstAt >= engine.heardAt(key) {
        states[node].probes[key]?.count = known.count + 1
      } else {
        states[node].probes[key] = Probe(firstAt: reading, count: 1)
      }
    }
    pinged.removeAll(keepingCapacity: true)
  }

  private func verify(_ engine: Engine, after input: Input, at node: Int) {
    let reading = simulation.clockReading(of: node)
    let interval = TimeAmount(simulation.nodes[node].configuration.interval)
    for suspicion in engine.openSuspicions {
      let key = suspicion.key
      guard states[node].suspected[key] != suspicion.incarnation,
        // Skip a suspicion that a duplicate process with the same identity has raised.
        engine.suspects(key)
      else { continue }
      states[node].suspected[key] = suspicion.incarnation
      // This injected fault makes engines suspect members without cause.
      guard !simulation.injectedFaultSites.contains(.spuriousSuspicion) else { continue }
      let member = ledger.history.id(of: key)
      if case .stream = input, member.map(simulation.faults.hasEnded) == true { continue }
      let probe = states[node].probes[key]
      if let probe, probe.count > 1, probe.firstAt >= engine.heardAt(key),
        reading.since(probe.firstAt) >= interval
      {
        continue
      }
      let id = member.map { "\($0)" } ?? "\(key.rawValue)"
      fail(
        node,
        "suspects \(id), but has pinged it \(probe?.count ?? 0) times since it heard from it"
      )
    }
  }
}
