/// A mistake in one host's firewall or tunnel, which leaves either its packets or its streams.
package enum BlockedPath: String, Sendable, CaseIterable {
  case inboundTCP = "inbound TCP"
  case outboundTCP = "outbound TCP"
  case allTCP = "TCP"
  case fullSegments = "full segments"
  case inboundUDP = "inbound UDP"
  case outboundUDP = "outbound UDP"
  case largePackets = "large packets"

  private var rules: (inbound: LinkRule?, outbound: LinkRule?) {
    switch self {
    case .inboundTCP: (LinkRule(dropsStreams: true), nil)
    case .outboundTCP: (nil, LinkRule(dropsStreams: true))
    case .allTCP: (LinkRule(rejectsStreams: true), LinkRule(rejectsStreams: true))
    case .fullSegments: (LinkRule(dropsFullSegments: true), LinkRule(dropsFullSegments: true))
    case .inboundUDP: (LinkRule(datagramSizeLimit: 0), nil)
    case .outboundUDP: (nil, LinkRule(datagramSizeLimit: 0))
    case .largePackets: (LinkRule(datagramSizeLimit: 1_000), LinkRule(datagramSizeLimit: 1_000))
    }
  }

  /// Applies the mistake to the links between a node and all others.
  package func apply(to node: Int, in simulation: Simulation) {
    simulation.trace?.logFault(at: simulation.now, node, "blocks \(rawValue)")
    for other in simulation.nodeIndices where other != node {
      if let rule = rules.inbound { simulation.rules[.init(source: other, target: node)] = rule }
      if let rule = rules.outbound { simulation.rules[.init(source: node, target: other)] = rule }
    }
    simulation.updateFaultLog()
  }
}
