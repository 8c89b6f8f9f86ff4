package import GrapevineCore
import GrapevineSimulation

/// Checks that sampled packets survive a codec round trip, and that corrupted ones are rejected.
///
/// It trusts the engines' drop counters, and compares their packet counters with the network's.
package final class CodecCheck: FullCheck, Check {
  package static var name: String { "codec" }
  package static var guarantee: String {
    "no engine sends a packet that another finds malformed or that encodes to other bytes once "
      + "decoded, a malformed packet changes nothing but a counter, and engines count their "
      + "packets correctly"
  }

  /// One in this many packets is decoded and encoded again.
  private static let roundTripPeriod = 64
  /// One in this many packets is corrupted and delivered to a copy of its receiver.
  private static let corruptionPeriod = 1_024

  private static let decodingErrors: [GossipMetrics.DropReason] = [
    .tooShort, .wrongMagic, .wrongVersion, .sealed, .unknownKind, .malformed, .notUTF8,
  ]

  private var packetCount: UInt64 = 0

  package func didSend(_ packet: [UInt8], from node: Int, to target: Endpoint) {
    packetCount += 1
    if packetCount % UInt64(Self.roundTripPeriod) == 0 { verifyRoundTrip(packet, from: node) }
    if packetCount % UInt64(Self.corruptionPeriod) == 0 {
      deliverCorrupted(packet, from: node, to: target)
    }
  }

  package func inspect(_ members: [Member], _ engine: Engine, of node: Int) {
    for reason in Self.decodingErrors where engine.node.outbox.metrics.drops[reason] > 0 {
      let count = engine.node.outbox.metrics.drops[reason]
      fail(node, "dropped \(count) messages as \(reason)")
    }
    let traffic = simulation.nodes[node].traffic
    let start = simulation.nodes[node].trafficAtStart
    let sent = traffic.packetsOut - start.packetsOut
    let received = traffic.packetsIn - start.packetsIn
    let counted = engine.node.outbox.metrics.packetsOut
    let countedIn = engine.node.outbox.metrics.packetsIn
    if counted != sent || countedIn != received {
      fail(
        node,
        "counts \(counted) packets out and \(countedIn) in, but the network carried \(sent) and "
          + "\(received)"
      )
    }
  }

  private func verifyRoundTrip(_ packet: [UInt8], from node: Int) {
    let label = PacketHeader.hash(label: simulation.nodes[node].configuration.label)
    do throws(MalformedDatagram) {
      let copy = try Reencoder(packet: packet, label: label).output
      if copy != packet { fail(node, "sent \(packet), which decodes and encodes to \(copy)") }
    } catch {
      fail(node, "sent \(packet), which is malformed: \(error)")
    }
  }

  /// Truncates a packet or flips one bit, and delivers the result to a copy of its receiver.
  private func deliverCorrupted(_ packet: [UInt8], from sender: Int, to target: Endpoint) {
    guard let node = simulation.nodesByEndpoint[target], simulation.nodes[node].state == .running,
      packet.count > PacketHeader.size
    else { return }
    var random = Xoshiro256(seed: packetCount)
    var corrupted = packet
    if random.chance(1, outOf: 2) {
      corrupted.removeLast(1 + random.index(packet.count - 1))
    } else {
      corrupted[random.index(packet.count)] ^= 1 << UInt8(random.below(8))
    }
    let label = PacketHeader.hash(label: simulation.nodes[node].configuration.label)
    let isMalformed = (try? Reencoder(packet: corrupted, label: label)) == nil
    var engine = simulation.nodes[node].engine
    // Skip a packet whose sender is the receiver's own member key. Such a packet triggers a name
    // conflict check, even if it is malformed.
    let header = try? PacketHeader.read(corrupted.span, label: label)
    guard header?.sender != engine.ownKey else { return }
    let source = simulation.nodes[sender].endpoint
    let now = simulation.clockReading(of: node)
    Self.syncClock(&engine, to: now, from: source)
    let before = engine
    engine.receive(corrupted.span, from: source, now: now)
    if isMalformed, let detail = Self.sideEffect(before, &engine) {
      fail(node, "received \(corrupted), which is malformed, and \(detail)")
    }
    do throws(BrokenInvariant) {
      try engine.verifyInvariants()
    } catch {
      fail(node, "after it received \(corrupted): \(error)")
    }
  }

  /// Updates an engine's clock by delivering an empty packet, and discards its outputs.
  ///
  /// An engine that detects a pause shifts the times at which it last heard from members. That
  /// change must not be blamed on the next packet.
  package static func syncClock(_ engine: inout Engine, to now: Instant, from source: Endpoint) {
    let empty: [UInt8] = []
    engine.receive(empty.span, from: source, now: now)
    var answer: [UInt8] = []
    while engine.nextDatagram(into: &answer) != nil { answer = [] }
    while engine.nextStreamAction() != nil {}
    while engine.nextEvent() != nil {}
  }

  /// Describes a malformed packet's effect on an engine; nil if the engine only counted the drop.
  package static func sideEffect(_ before: Engine, _ after: inout Engine) -> String? {
    if after.isSuperseded { return nil }
    if after.metrics.drops.total != before.metrics.drops.total + 1 { return "did not count it" }
    if after.fingerprint != before.fingerprint { return "changed its state" }
    var answer: [UInt8] = []
    if after.nextDatagram(into: &answer) != nil { return "answered" }
    if after.nextStreamAction() != nil { return "used a stream" }
    while let event = after.nextEvent() {
      if case .member = event { return "reported “\(event)”" }
    }
    var hasHeard = false
    after.forEachStatus { key, _ in
      if after.heardAt(key) != before.heardAt(key) { hasHeard = true }
    }
    return hasHeard ? "took it for a sign of life" : nil
  }
}
