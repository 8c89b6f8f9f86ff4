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
    if !given.contains(where: { $0.option.name == "--interval" }) {
      interval = preset.gossip.interval
    }
    // The library has the rules of names and addresses; an option is named after its property.
    do {
      try configuration.validate()
    } catch {
      let option = "--\(error.name.split(separator: ".").last ?? "")"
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
    configuration.statusPage = statusPage
    configuration.gossip = preset.gossip
    configuration.gossip.label = label
    configuration.gossip.interval = interval
    configuration.gossip.fastDetection = !detectsBySilenceOnly
    // The session tells what happens.
    configuration.logSink = nil
    return configuration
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
