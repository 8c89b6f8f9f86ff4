public import GrapevineCore
package import GrapevineTransport

extension Node {
  /// The settings of a node; each has a default.
  public struct Configuration: Sendable {
    /// Whether packets go over UDP, or over TCP for networks that drop UDP.
    ///
    /// All nodes of a cluster need the same transport.
    public var transport = Transport.datagramsAndStreams

    /// Opens the node's streams with the program's own client; nil to use the node's sockets.
    ///
    /// A node with a dialer binds no port, and ``bind`` is the address of the program's server.
    /// That server passes its streams to ``Node/accept(_:from:)``. Packets go over streams
    /// regardless of ``transport``, and crashes are detected only by missing heartbeats.
    public var dialer: (any StreamDialer)?

    /// The address and port to bind, for both UDP and TCP.
    ///
    /// `:7000` binds all addresses; `127.0.0.1:7000` or `[::1]:7000` binds one. Port 0 picks a free
    /// port.
    public var bind = ":7000"

    /// Sockets that are already bound, such as those that systemd passes; nil to bind new ones.
    ///
    /// They replace ``bind``, which must still be valid. Only one node can use them.
    /// The node sets `SO_REUSEADDR` on the listener, so that it can listen again after a failure.
    public var sockets: BoundSockets?

    /// The node's name, 1 to 255 bytes of UTF-8; nil for nine random letters and digits.
    ///
    /// White space around it, such as a file's trailing newline, is ignored.
    public var name: String?

    /// The node's availability zone or region, such as `eu-west-1a`; nil for none.
    ///
    /// Changes and broadcasts then cross between zones only a few times, and sharders can spread a
    /// key's owners over zones. The name has 1 to 63 ASCII letters, digits, `-`, `_` or `.`. White
    /// space around it is ignored.
    public var zone: String?

    /// The number that distinguishes this instance from previous ones with the same name; nil to
    /// use the start time in milliseconds since 1970.
    ///
    /// It must be higher than that of any previous instance.
    public var generation: UInt64?

    /// The address at which other members reach this node; the port defaults to the bound port.
    ///
    /// Set it if others reach the node at an address that the machine doesn't have, as behind NAT
    /// or with a published container port.
    ///
    /// If nil, the node advertises the address in ``bind``. If ``bind`` covers all addresses, the
    /// node detects which address the other members can reach, and updates its choice when the
    /// machine's addresses change.
    public var advertise: String?

    /// The network interfaces whose address the node can advertise, such as `["eth0", "en0"]`;
    /// empty for all interfaces.
    ///
    /// This setting applies only if ``bind`` binds all addresses and ``advertise`` is nil. The node
    /// prefers an IPv4 address that isn't link-local, then an IPv6 address that isn't link-local,
    /// then a link-local IPv4 address. On a tie, the interface listed first wins.
    public var interfaces: [String] = []

    /// The settings of the protocol; `.local`, `.lan` (the default) and `.wan` are presets.
    public var gossip = GossipConfiguration()

    /// Addresses of other nodes, such as `["gossip.internal:7000"]`, in the form that
    /// ``Node/join(_:timeout:)`` accepts.
    ///
    /// The node contacts these addresses at the start and then every ``seedInterval``, or more
    /// often while no other member is live. If ``seeds`` is set too, the node uses the addresses
    /// from both settings.
    public var seedAddresses: [String] = []

    /// A closure that returns the current addresses of other nodes.
    ///
    /// Use it if the addresses change. For a fixed list, set ``seedAddresses``.
    ///
    /// The node calls the closure at the start and then every ``seedInterval``. While no other
    /// member is live, the node retries sooner, with back-off. The closure runs on a separate
    /// thread, so it may block.
    public var seeds: (@Sendable () -> [String])?

    /// The time between two calls of ``seeds``, and between two look-ups of each host name that the
    /// node was given; 10 ms to a day.
    ///
    /// It varies at random by 10 % each way, and is shorter while no other member is live.
    public var seedInterval: Duration = .seconds(30)

    /// Encrypts and authenticates what the node sends, and decrypts and checks what it receives;
    /// nil to send everything unencrypted.
    ///
    /// All nodes of a cluster need the same keys. Encryption adds 48 bytes to each packet, which
    /// count toward ``/GrapevineCore/GossipConfiguration/maximumPacketSize``.
    public var sealer: (any PacketSealer)?

    /// The initial mode of a node with a ``sealer``: whether it sends or accepts unencrypted
    /// packets.
    ///
    /// Use modes other than ``/GrapevineCore/SealingMode/require`` only to turn encryption on in a
    /// running cluster. Until all nodes require encryption, anyone who can reach a node can talk to
    /// it.
    public var sealingMode = SealingMode.require

    /// Whether a node without a ``sealer`` or a ``dialer`` admits other hosts.
    ///
    /// Any host that reaches the port can then read all keys, and ask all questions. The variable
    /// `GRAPEVINE_TRUST_NETWORK=1` has the same effect.
    public var trustsNetwork: Bool = false

    /// Controls access to the status page for browsers, `grapevine`, Prometheus and health probes.
    public var statusPage = StatusPage.off

    /// Returns whether the program can accept work, for `/ready` of the ``statusPage``; nil means
    /// always.
    ///
    /// A node is never ready before it has tried its seeds, or once it is leaving. The page waits
    /// for this closure, so it must not block.
    public var isReady: (@Sendable (Node) -> Bool)?

    /// The event loop to share with other nodes; nil to give the node its own loop.
    public var loop: Loop?

    /// Where the node's log records go; nil turns logging off.
    ///
    /// By default, warnings and errors go to standard error.
    public var logSink: (any LogSink)? = StandardErrorSink(minimumLevel: .warning)

    package var callTracer: (any CallTracer)?

    /// The maximum number of events queued for one watcher or event stream; 1 to 16,777,216.
    ///
    /// Further events are dropped, and the watcher gets the number of missed events and a snapshot
    /// instead. This limit and ``watcherQueueByteLimit`` also apply to each receiver of messages.
    /// There, this one counts for each of up to 64 senders of broadcasts.
    public var watcherQueueLimit = 10_000

    /// The maximum bytes of keys and values queued for one watcher or event stream; 1 to
    /// 1,099,511,627,776.
    ///
    /// Events that don't fit are dropped, as for ``watcherQueueLimit``.
    public var watcherQueueByteLimit = 67_108_864

    /// Whether the node is about to join, and its program waits while a seed refuses it.
    package var joinsAtStart: Bool = false

    /// The in-memory network to use; nil for the system's.
    package var memoryNetwork: (any SubstituteNetwork)?

    /// Injected packet loss, for tests and evaluations.
    package var sendLoss: SendLoss?

    /// The limits for tunnels, which carry packets over TCP.
    package var tunnelLimits = TunnelLimits()

    /// Creates a configuration with the defaults.
    public init() {}

    /// Creates a configuration with the settings that most programs change.
    public init(name: String? = nil, bind: String = ":7000", seedAddresses: [String] = []) {
      self.name = name
      self.bind = bind
      self.seedAddresses = seedAddresses
    }
  }
}

extension Node.Configuration {
  /// Checks every setting, as ``Node/init(_:)`` does.
  ///
  /// - Throws: ``/GrapevineCore/InvalidConfiguration`` for the first setting that is not valid.
  public func validate() throws(InvalidConfiguration) {
    try gossip.validate()
    _ = try bindEndpoint()
    _ = try advertiseEndpoint(boundPort: 1)
    if let name { try InvalidConfiguration.check(word: name, name: "name", value: name) }
    if let zone { try gossip.check(zone: zone) }
    for address in seedAddresses {
      guard let problem = PeerAddress.problem(with: address) else { continue }
      throw InvalidConfiguration(
        name: "seedAddresses",
        value: address,
        rule: PeerAddress.rule,
        problem: problem
      )
    }
    try check(
      seedInterval >= .milliseconds(10) && seedInterval <= .seconds(86_400),
      "seedInterval",
      "\(seedInterval)",
      "10 ms to a day"
    )
    try check(
      memoryNetwork == nil || sockets == nil,
      "sockets",
      sockets.map { "\($0)" } ?? "",
      "nil on a memory network"
    )
    if dialer != nil { try checkDialer() }
    if sealer != nil { try checkSealing() }
    try check(
      sockets == nil || sockets?.datagrams != nil || transport == .streams,
      "sockets",
      sockets?.description ?? "",
      "a UDP and a TCP socket; with the transport `.streams` a TCP socket is enough"
    )
    try check(watcherQueueLimit, 1...(1 << 24), "watcherQueueLimit")
    try check(watcherQueueByteLimit, 1...(1 << 40), "watcherQueueByteLimit")
    try checkStatusPage()
  }

  private func checkDialer() throws(InvalidConfiguration) {
    try check(sockets == nil, "sockets", sockets?.description ?? "", "nil with a dialer")
    let hasPort = try bindEndpoint().port != 0
    try check(hasPort, "bind", bind, "the address and port of your server, with a dialer")
    try check(
      !statusPage.isOnGossipPort,
      "statusPage",
      "on the gossip port",
      "`.off` or `.embedded` with a dialer, because the node has no port"
    )
  }

  private func checkStatusPage() throws(InvalidConfiguration) {
    try check(statusPage.connectionLimit, 1...65_536, "statusPage.connectionLimit")
    try check(statusPage.requestSizeLimit, 1_024...(1 << 20), "statusPage.requestSizeLimit")
    try check(statusPage.responseByteLimit, 65_536...(1 << 40), "statusPage.responseByteLimit")
    let isInRange = .milliseconds(100) ... .seconds(600) ~= statusPage.timeout
    try check(isInRange, "statusPage.timeout", "\(statusPage.timeout)", "100 ms to 10 min")
    for host in statusPage.hosts {
      let isHost = (try? AddressText(host)).map { $0.port == nil } ?? false
      try check(isHost, "statusPage.hosts", host, "host names without a port, such as web.internal")
    }
  }

  private func check(
    _ limit: Int,
    _ range: ClosedRange<Int>,
    _ name: String
  ) throws(InvalidConfiguration) {
    try check(
      range.contains(limit),
      name,
      "\(limit)",
      "\(range.lowerBound) to \(range.upperBound)"
    )
  }

  private func checkSealing() throws(InvalidConfiguration) {
    let minimum = GossipConfiguration.packetSizeMinimum + Seal.packetOverhead
    try check(
      gossip.maximumPacketSize >= minimum,
      "gossip.maximumPacketSize",
      "\(gossip.maximumPacketSize)",
      "at least \(minimum) with a sealer"
    )
    try check(
      gossip.valueSizeLimit >= MemberSealing.sizeLimit,
      "gossip.valueSizeLimit",
      "\(gossip.valueSizeLimit)",
      "at least \(MemberSealing.sizeLimit) with a sealer"
    )
  }

  /// Parses ``bind`` into an endpoint.
  func bindEndpoint() throws(InvalidConfiguration) -> Endpoint {
    let rule = "“:port”, “IPv4 address:port” or “[IPv6 address]:port”"
    do throws(AddressProblem) {
      let parts = try AddressText(bind)
      guard let port = parts.port else {
        throw AddressProblem("there is no port in it: it must be \(rule)")
      }
      switch parts.host {
      // An IPv6 wildcard socket accepts IPv4 too.
      case nil: return Endpoint(ipv6: 0, 0, port: port)
      case .address(let endpoint)?: return endpoint.with(port: port)
      case .name?: throw AddressProblem("there is a host name in it: it must be \(rule)")
      }
    } catch {
      throw InvalidConfiguration(
        name: "bind",
        value: bind,
        rule: rule,
        problem: error.description
      )
    }
  }

  /// Validates every setting, and trims white space around the name, the zone and the label.
  ///
  /// Trimming makes a name read from a file equal to the same name typed elsewhere.
  func validated() throws(NodeError) -> Node.Configuration {
    do {
      try validate()
    } catch {
      throw NodeError(error)
    }
    var configuration = self
    configuration.name = name?.trimmed
    configuration.zone = zone?.trimmed
    configuration.gossip.label = gossip.label?.trimmed
    return configuration
  }

  /// Whether ``bind`` has only a port, and therefore binds all addresses.
  var bindsAllAddresses: Bool { bind.trimmed.utf8.first == UInt8(ascii: ":") }

  /// Parses ``advertise`` into an endpoint; nil if it isn't set.
  func advertiseEndpoint(boundPort: UInt16) throws(InvalidConfiguration) -> Endpoint? {
    guard let advertise else { return nil }
    let rule = "an IPv4 or IPv6 address that others can reach, with or without a port"
    do throws(AddressProblem) {
      guard case .endpoint(let endpoint) = try PeerAddress.parse(advertise, defaultPort: boundPort)
      else { throw AddressProblem("it is a host name: it must be \(rule)") }
      guard !endpoint.isIPv6LinkLocal else {
        throw AddressProblem("it is valid on one link only: it must be \(rule)")
      }
      return endpoint
    } catch {
      throw InvalidConfiguration(
        name: "advertise",
        value: advertise,
        rule: rule,
        problem: error.description
      )
    }
  }

  private func check(
    _ isValid: Bool,
    _ name: String,
    _ value: String,
    _ rule: String
  ) throws(InvalidConfiguration) {
    guard !isValid else { return }
    throw InvalidConfiguration(name: name, value: value, rule: rule)
  }
}

extension Endpoint {
  /// Whether this is a link-local IPv6 address.
  ///
  /// Other members can't reach such an address, because they don't learn which link it is on.
  var isIPv6LinkLocal: Bool { isIPv6 && isLinkLocal }
}
