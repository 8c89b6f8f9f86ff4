internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

/// Stores a node's command-line options and their defaults, and starts a node from them.
struct NodeOptions: OptionTarget, Sendable, Equatable {
  var bind = ":7000"
  var joinAddresses: [String] = []
  var joinTimeout: Duration = .seconds(10)
  var advertise: String?
  var explicitName: String?
  var zone: String?
  var label: String?
  var preset = Preset.lan
  var interval: Duration = .milliseconds(500)
  var minorityWait: Duration?
  var stopsInMinority: Bool = false
  var initialKeys: [InitialKey] = []
  var state = PeerState.viewer
  var isJSON = false
  var isTCPOnly = false
  var disablesFastDetection = false
  var statusPage = Node.StatusPage.local
  var pageHosts: [String] = []
  var showsEncryptedCluster = false
  var trustsNetwork: Bool = false
  var keyFile: String?
  var sealingMode: SealingMode = .require
  var packetSize: Int?
  var hidesValues: Bool = false
  var handlers: [TopicHandler] = []
  var handlerTimeout: Duration = .seconds(60)
  var failsOnError = false
  var controlPath: String?
  var checks: [KeyCheck] = []
  var checkInterval: Duration = .seconds(1)
  var checkTimeout: Duration = .seconds(5)
  var checkRunCount: Int = 3

  /// The defaults for a temporary node, which joins only while one command runs.
  static let temporaryNode = NodeOptions(bind: ":0", joinTimeout: .seconds(5), statusPage: .off)

  /// The kind of network that the gossip settings are tuned for.
  enum Preset: Sendable {
    case local, lan, wan

    var gossip: GossipConfiguration {
      switch self {
      case .local: .local
      case .lan: .lan
      case .wan: .wan
      }
    }
  }

  /// A key and value that the node sets at startup (`--set`).
  struct InitialKey: Sendable, Equatable {
    let key: String
    let value: [UInt8]
  }
}

extension NodeOptions {
  /// Parses the arguments that follow `node`.
  ///
  /// - Throws: ``UsageError``, which names the invalid argument and the expected form.
  init(arguments: [Argument], variables: OptionVariables = OptionVariables()) throws {
    self.init()
    let command = "grapevine node"
    let given = try Option.parse(arguments, using: Self.table, of: (command, "\(command) --help")) {
      throw UsageError("node takes only options, not “\($0)”; to join a node there: --join \($0)")
    }
    for (option, value) in given { try option.apply(value, to: &self) }
    let names = given.map(\.option.name)
    let others = try variables.apply(Self.table.filter { !names.contains($0.name) }, to: &self)
    try finalize(given: names + others, variables)
    let keys = initialKeys.map(\.key) + checks.map(\.key)
    for check in checks where keys.count(where: { $0 == check.key }) > 1 {
      throw UsageError("--check: the key “\(check.key)” also has a --set or another --check")
    }
  }

  /// Derives the remaining defaults, and validates all options.
  ///
  /// `given` names the options that the user passed.
  mutating func finalize(given: [String], _ variables: OptionVariables) throws {
    if keyFile == nil { try variables.requireNoKeySetting() }
    if !given.contains("--interval") { interval = preset.gossip.interval }
    // The last step of turning encryption off may remove only the key file.
    guard keyFile != nil || !given.contains("--encryption") || sealingMode == .accept else {
      throw UsageError("--encryption \(sealingMode) needs a --key-file")
    }
    // The library validates names and addresses. Its error names a configuration property, so
    // translate that name to the option's name.
    do {
      try configuration.validate()
    } catch {
      let property = error.name.split(separator: ".").last ?? ""
      let option = property == "hosts" ? "--page-host" : "--\(property)"
      let name = Self.table.contains { $0.name == option } ? option : error.name
      // Quote the value, unless the library already has.
      let value = error.value.hasPrefix("“") ? error.value : "“\(error.value)”"
      throw UsageError("\(name) is \(value): \(error.reason)")
    }
  }

  /// The node configuration for these options.
  var configuration: Node.Configuration {
    var configuration = Node.Configuration()
    configuration.bind = bind
    configuration.advertise = advertise
    configuration.transport = isTCPOnly ? .streams : .datagramsAndStreams
    configuration.name = name
    configuration.zone = zone
    configuration.trustsNetwork = trustsNetwork
    // Use `.embedded` instead of `.off`, because commands read the status page in process.
    configuration.statusPage = statusPage == .off ? .embedded : statusPage
    configuration.statusPage.hosts = pageHosts
    configuration.statusPage.showsEncryptedCluster = showsEncryptedCluster
    configuration.gossip = preset.gossip
    configuration.gossip.label = label
    if let packetSize { configuration.gossip.maximumPacketSize = packetSize }
    configuration.gossip.interval = interval
    configuration.gossip.minorityWait = minorityWait
    configuration.gossip.stopsInMinority = stopsInMinority
    configuration.joinsAtStart = !joinAddresses.isEmpty
    // Such a node has no deadline for its join, so the library can keep trying.
    if stopsInMinority { configuration.seedAddresses = joinAddresses }
    configuration.gossip.fastDetection = !disablesFastDetection
    return configuration
  }

  func start(keys: KeyFile?, logSink: any LogSink, isReady: (@Sendable (Node) -> Bool)? = nil)
    throws
    -> Node
  {
    var configuration = configuration
    configuration.logSink = logSink
    configuration.isReady = isReady
    configuration.sealer = keys?.sealer
    if keys != nil { configuration.sealingMode = sealingMode }
    do {
      return try Node(configuration)
    } catch {
      throw CommandError("the node can't be started: \(error)\(Self.advice(error))")
    }
  }

  private static func advice(_ error: NodeError) -> String {
    switch error.code {
    case .addressInUse: "; another process uses that port: --bind :0 picks a free one"
    case .addressUnavailable: "; this machine doesn't have that address: --bind :7000 uses all"
    default: ""
    }
  }

  /// Returns the status page's URL.
  ///
  /// Returns nil if the page is off, or if it is `local` and the node doesn't listen on loopback.
  func pageURL(bound: Endpoint, advertised: Endpoint) -> String? {
    guard statusPage != .off else { return nil }
    guard statusPage != .network else { return "http://\(advertised)/" }
    guard bound.isUnspecified else { return bound.isLoopback ? "http://\(bound)/" : nil }
    return "http://\(bind.contains("[") ? "[::1]" : "127.0.0.1"):\(bound.port)/"
  }

  /// The `--name` value, or else `HOST-PORT`, which stays the same across restarts.
  ///
  /// A random port (port 0) doesn't identify the node, so the name is then `HOST-PID`.
  var name: String {
    if let explicitName { return explicitName }
    let port = bind.trimmed.split(separator: ":").last.map(String.init) ?? "0"
    return "\(ProcessIdentity.hostName)-\(port == "0" ? "\(ProcessIdentity.pid)" : port)"
  }
}
