extension Problem {
  /// The kind of a problem, such as `tcp` or `handler`.
  ///
  /// The manual's page on troubleshooting lists all kinds. Later releases may add more.
  public struct Kind: RawRepresentable, Sendable, Hashable, CustomStringConvertible {
    /// The kind as a word.
    public let rawValue: String

    /// Creates the kind with this word.
    public init(rawValue: String) { self.rawValue = rawValue }

    /// The kind as a word.
    public var description: String { rawValue }
  }
}

extension Problem.Kind {
  // MARK: Paths
  package static var tcp: Self { Self(rawValue: "tcp") }
  package static var udp: Self { Self(rawValue: "udp") }
  package static var mtu: Self { Self(rawValue: "mtu") }
  package static var loss: Self { Self(rawValue: "loss") }
  package static var unreachable: Self { Self(rawValue: "unreachable") }
  package static var address: Self { Self(rawValue: "address") }
  package static var dial: Self { Self(rawValue: "dial") }
  package static var socket: Self { Self(rawValue: "socket") }

  // MARK: Members
  package static var down: Self { Self(rawValue: "down") }
  package static var silent: Self { Self(rawValue: "silent") }
  package static var restarts: Self { Self(rawValue: "restarts") }
  package static var stalls: Self { Self(rawValue: "stalls") }
  package static var behind: Self { Self(rawValue: "behind") }
  package static var limit: Self { Self(rawValue: "limit") }
  package static var name: Self { Self(rawValue: "name") }
  package static var alone: Self { Self(rawValue: "alone") }
  package static var seed: Self { Self(rawValue: "seed") }

  // MARK: Settings
  package static var encryption: Self { Self(rawValue: "encryption") }
  package static var refused: Self { Self(rawValue: "refused") }
  package static var label: Self { Self(rawValue: "label") }
  package static var interval: Self { Self(rawValue: "interval") }
  package static var transport: Self { Self(rawValue: "transport") }
  package static var zone: Self { Self(rawValue: "zone") }

  // MARK: Locks
  package static var minority: Self { Self(rawValue: "minority") }
  package static var majority: Self { Self(rawValue: "majority") }
  package static var voters: Self { Self(rawValue: "voters") }
  package static var spread: Self { Self(rawValue: "spread") }
  package static var store: Self { Self(rawValue: "store") }
  package static var drain: Self { Self(rawValue: "drain") }

  // MARK: Work
  package static var handler: Self { Self(rawValue: "handler") }
  package static var stuck: Self { Self(rawValue: "stuck") }
  package static var overload: Self { Self(rawValue: "overload") }
  package static var load: Self { Self(rawValue: "load") }
  package static var decoding: Self { Self(rawValue: "decoding") }
  package static var tasks: Self { Self(rawValue: "tasks") }

  /// The cure for a problem that names none of its own.
  package var cure: String {
    switch self {
    case .tcp: "open the gossip port for TCP, in both directions"
    case .udp: "open the gossip port for UDP, in both directions"
    case .mtu: "mend the MTU, or lower gossip.maximumPacketSize (--packet-size) everywhere"
    case .loss: "check the host's link, and whether it is overloaded"
    case .unreachable: "check the advertised address, and open the port for UDP and TCP"
    case .address: "set advertise (--advertise) to an address that others can reach"
    case .dial: "check the member's server and both certificates"
    case .socket: "free the port, and allow the process to bind it"
    case .down: "restart the member, or check its network"
    case .silent: "check the member's process and its network"
    case .restarts: "read that member's log, and check its memory limit"
    case .stalls: "give the process more processor time and memory"
    case .limit: "raise that limit on all nodes"
    case .name: "give each process its own name"
    case .alone: "check the seeds' addresses, keys and label, and the firewall"
    case .seed: "correct the seed, or its DNS record"
    case .encryption: "give all nodes the same encryption keys and mode"
    case .refused: "if the host belongs here, give it the same keys and mode; if not, other seeds"
    case .label: "if the host belongs here, give it the same label (--label); if not, other seeds"
    case .interval: "give all nodes the same gossip.interval (--interval or --preset)"
    case .transport: "give all nodes the same transport (--tcp-only)"
    case .zone: "give every node a zone (--zone), and spell each zone in one way"
    case .minority: "restore the network, or the other members"
    case .store: "check the ring's store"
    case .handler: "mend the handler"
    case .load: "mend what `load` needs"
    case .decoding: "use compatible types in both programs"
    case .tasks: "move blocking work off Swift's task pool"
    default: "read the node's log"
    }
  }
}
