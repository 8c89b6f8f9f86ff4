internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

/// What a person asked of a node of their own, with the default of everything that was not said.
struct NodeOptions: OptionTarget, Sendable, Equatable {
  var program: NodeProgram
  var bind = ":7000"
  var joins: [String] = []
  var joinTimeout: Duration = .seconds(10)
  var advertise: String?
  var givenName: String?
  var label: String?
  var preset = Preset.lan
  var interval: Duration = .milliseconds(500)
  var settings: [Setting] = []
  var state = PeerState.viewer
  var isJSON = false
  var hasStreamsOnly = false
  var detectsBySilenceOnly = false
  var statusPage = Node.StatusPage.local
  var pageHosts: [String] = []
  var showsEncryptedCluster = false
  var keyFile: String?
  var handlers: [TopicHandler] = []
  var handlerTimeout: Duration = .seconds(60)
  var failsOnError = false

  /// The defaults of a command that joins while it runs.
  static let visitor = NodeOptions(
    program: NodeProgram(name: "grapevine", command: "grapevine"),
    bind: ":0",
    joinTimeout: .seconds(5),
    statusPage: .off
  )

  /// The network that the gossip settings are for.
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

  /// A key that the node says of itself from the start.
  struct Setting: Sendable, Equatable {
    let key: String
    let value: [UInt8]
  }
}

extension NodeOptions {
  /// Reads the arguments behind `node`.
  ///
  /// - Throws: ``UsageError``, which names the argument and says what would be right.
  init(arguments: [Argument], of program: NodeProgram) throws {
    self.init(program: program)
    let command = "\(program.name) node"
    let given = try Option.read(arguments, by: Self.table, of: (command, "\(command) --help")) {
      throw UsageError("node takes only options, not “\($0)”; to join a node there: --join \($0)")
    }
    for (option, value) in given { try option.apply(value, to: &self) }
    try complete(given: given.map(\.option.name))
  }

  /// Sets what follows from the options with these names, and checks all.
  mutating func complete(given: [String]) throws {
    if !given.contains("--interval") { interval = preset.gossip.interval }
    // The library has the rules of names and addresses; an option is named after its property.
    do {
      try configuration.validate()
    } catch {
      let property = error.name.split(separator: ".").last ?? ""
      let option = property == "hosts" ? "--page-host" : "--\(property)"
      let name = Self.table.contains { $0.name == option } ? option : error.name
      // Some values stand between quotes already.
      let value = error.value.hasPrefix("“") ? error.value : "“\(error.value)”"
      throw UsageError("\(name) is \(value): \(error.reason)")
    }
  }

  /// What the node is started with.
  var configuration: Node.Configuration {
    var configuration = Node.Configuration()
    configuration.bind = bind
    configuration.advertise = advertise
    configuration.transport = hasStreamsOnly ? .streams : .datagramsAndStreams
    configuration.name = name
    // Even without a page on the port, the commands read the node's own one.
    configuration.statusPage = statusPage == .off ? .embedded : statusPage
    configuration.statusPage.hosts = pageHosts
    configuration.statusPage.showsEncryptedCluster = showsEncryptedCluster
    configuration.gossip = preset.gossip
    configuration.gossip.label = label
    configuration.gossip.interval = interval
    configuration.gossip.fastDetection = !detectsBySilenceOnly
    // The session tells what happens.
    configuration.logSink = nil
    return configuration
  }

  func start() throws -> Node {
    var configuration = configuration
    configuration.sealer = try keyFile.map(KeyFile.sealer)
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

  /// The URL of the status page; nil if it is off, or local where the loopback isn't listened on.
  func pageURL(bound: Endpoint, advertised: Endpoint) -> String? {
    guard statusPage != .off else { return nil }
    guard statusPage == .local else { return "http://\(advertised)/" }
    guard bound.isUnspecified else { return bound.isLoopback ? "http://\(bound)/" : nil }
    return "http://\(bind.contains("[") ? "[::1]" : "127.0.0.1"):\(bound.port)/"
  }

  /// The given name, or one that the same command gives the next life, too: host and port.
  ///
  /// A port that is drawn says nothing of a life, so the process's number takes its place.
  var name: String {
    if let givenName { return givenName }
    let port = bind.trimmed.split(separator: ":").last.map(String.init) ?? "0"
    return "\(ProcessIdentity.hostName)-\(port == "0" ? "\(ProcessIdentity.number)" : port)"
  }
}
