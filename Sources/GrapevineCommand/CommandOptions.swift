internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

/// Defines and parses the options and operands of a ``Subcommand``.
struct CommandOptions: OptionTarget, Sendable {
  typealias Scope = [Subcommand]

  /// The options for the temporary node, if the command joins the cluster.
  var node = NodeOptions.temporaryNode
  /// Whether the command joins the cluster.
  var joinsCluster = false
  var isJSON = false
  var timeout: Duration = .seconds(5)
  var states: [String] = []
  /// The `--key` filters, each `KEY` or `KEY=VALUE`.
  var keys: [String] = []
  var recipients: [String] = []
  var ring: String?
  var stopTimeout: Duration = .seconds(10)
  var minimumMemberCount = 1
  var majoritySize: Int?
  /// The positional arguments before `--`.
  var operands: [Argument] = []
  /// The arguments after `--`.
  var trailing: [Argument] = []
}

extension CommandOptions {
  /// Parses the arguments that follow the command's name.
  ///
  /// - Throws: ``UsageError``, which names the invalid argument and the expected form.
  init(
    _ arguments: [Argument],
    of command: Subcommand,
    variables: OptionVariables = OptionVariables()
  ) throws {
    self.init()
    if command == .lead { node.statusPage = .local }
    let leading = Array(arguments.prefix { $0 != "--" })
    let names = (command.rawValue, "grapevine \(command) --help")
    var words: [Argument] = []
    let given = try Option.parse(leading, using: Self.table(for: command), of: names) {
      words.append($0)
    }
    for (option, value) in given { try option.apply(value, to: &self) }
    (operands, trailing) = (words, Array(arguments.dropFirst(leading.count + 1)))
    try chooseNode(for: command, given: given.map(\.option.name), variables)
  }

  /// Decides between a control socket, a status page and a join; arguments come before variables.
  private mutating func chooseNode(
    for command: Subcommand,
    given: [String],
    _ variables: OptionVariables
  ) throws {
    let isQuery = Subcommand.queries.contains(command) && (command != .watch || keys.isEmpty)
    let words = operands + trailing
    let hasAddress =
      isQuery && !words.isEmpty
      && (command != .get || words.count > 2
        || node.controlPath == nil && words[0].bytes.contains(UInt8(ascii: ":")))
    let joinOption = given.first(where: Self.nodeOptionNames.contains)
    let rival = hasAddress ? "HOST:PORT" : joinOption
    if let rival, node.controlPath != nil {
      throw UsageError("--control takes the place of \(rival): leave out one of them")
    }
    // The variable of a node must not open the page of a `lead` beside it.
    var ignored: [String] = given + ["--show-encrypted", "--page-host"]
    if rival != nil { ignored.append("--control") }
    if hasAddress { ignored.append("--join") }
    let open = Self.table(for: command).filter {
      !ignored.contains($0.name)
        && (command == .lead || OptionVariables.sharedOptions.contains($0.name))
    }
    let others = try variables.apply(open, to: &self)
    let needsJoin = joinOption != nil || others.contains("--join") || others.contains("--key-file")
    joinsCluster = node.controlPath == nil && (!isQuery || needsJoin)
    resolvePorts(of: command, fromVariables: others, variables)
    if joinsCluster { try node.finalize(given: given + others, variables) }
  }

  /// Completes the addresses of a command that shares its variables with the host's node.
  private mutating func resolvePorts(
    of command: Subcommand,
    fromVariables names: [String],
    _ variables: OptionVariables
  ) {
    let hasOwnPort = !names.contains("--bind")
    let bound = hasOwnPort ? AddressArgument.port(of: "\(variables.value(of: "--bind"))") : nil
    let nodePort = bound ?? AddressArgument.defaultPort
    let seeds = node.joinAddresses
    let port = names.contains("--join") ? nodePort : AddressArgument.defaultPort
    node.joinAddresses = seeds.map { AddressArgument.withPort($0, port) }
    // The seeds may be candidates like this one. A single seed may be this host's node, though,
    // and a candidate that found only itself there would lead beside the cluster's leader.
    if command == .lead, !names.contains("--join"), let own = AddressArgument.port(of: node.bind),
      Set(seeds).count > 1
    {
      node.joinAddresses += seeds.map { AddressArgument.withPort($0, own) }
        .filter { [known = node.joinAddresses] in !known.contains($0) }
    }
    // That port leads to the node, and not to this process.
    if hasOwnPort, names.contains("--advertise"), let address = Endpoint(node.advertise ?? ""),
      address.port == nodePort
    {
      node.advertise = address.address
    }
  }

  var style: ControlLine.Style {
    isJSON ? .json : QueryOutput.standard.isTerminal ? .terminal : .pipe
  }

  /// The client of the local node; nil if the command doesn't use a control socket.
  var controlClient: ControlClient? {
    node.controlPath.map { ControlClient(path: $0, style: style, timeout: timeout) }
  }

  /// Returns the operand at `index`, or standard input if that is `-`.
  func payload(at index: Int = 1) throws -> [UInt8] {
    guard operands.dropFirst(index).first == "-" else {
      return (operands + trailing).dropFirst(index).first?.bytes ?? []
    }
    let limit = ClusterMessage.payloadSizeLimit
    let bytes = try StandardInput.readToEnd(atMost: limit + 1)
    guard bytes.count <= limit else {
      throw CommandError("the input is too long: it has more than \(limit) bytes")
    }
    return bytes
  }

  /// Returns all operands as strings, or throws a usage error if their number is outside `count`.
  func operandTexts(_ count: ClosedRange<Int>, of command: Subcommand) throws -> [String] {
    guard count.contains(operands.count + trailing.count) else { throw command.usageError }
    return try (operands + trailing).map { try $0.operandText() }
  }

  static func table(for command: Subcommand) -> [Option<Self>] {
    (table + nodeTable).filter { $0.scope?.contains(command) ?? true }
  }

  private typealias Row = Option<Self>

  private static let table: [Row] = [
    Row("--state STATE", "Lists only members in this state. Repeat the option for more states.")
      .accepts(MemberFilter.states.joined(separator: ", "), default: "all") { options, value in
        let states = try value.text().split(separator: ",").map(String.init)
        options.states += try Optional(states).validated {
          !$0.isEmpty && $0.allSatisfy(MemberFilter.states.contains)
        }
      }
      .offering(MemberFilter.states).repeatable.limited(to: [.members]),
    Row("--key KEY[=VALUE]", "Only members with this key, or value. Repeat it to demand more.")
      .accepts("KEY or KEY=VALUE, such as role=web") {
        $0.keys.append(try Optional($1.text()).validated { !$0.isEmpty && !$0.hasPrefix("=") })
      }
      .repeatable.limited(to: [.members, .ask]),
    Row("--key KEY", "Runs the command after -- with the values of this key.")
      .accepts("a key, such as service/web") {
        $0.keys = [try Optional($1.text()).validated { !$0.isEmpty }]
      }
      .limited(to: [.watch]),
    Row("--to MEMBER", "Asks only this member. Repeat the option for more members.")
      .accepts("a member's name", default: "all") { $0.recipients.append(try $1.text()) }
      .repeatable.limited(to: [.ask]),
    Row("--ring NAME", "Shows only this ring or election, with all its keys.")
      .accepts("the name of a ring or election", default: "all") { $0.ring = try $1.text() }
      .limited(to: [.locks]),
    Row("--min-members N", "Stands for election once so many members are live, itself included.")
      .count(\.minimumMemberCount, 1...100_000).limited(to: [.lead]),
    Row(
      "--majority-of N",
      "Leads only while it reaches more than half of N candidates. N is the most that ever run at "
        + "once. Set the same one on all of them."
    )
    .accepts("the most candidates that ever run at once, from 1 to \(RingTerms.sizeLimit)") {
      $0.majoritySize = try Int($1.text()).validated((1...RingTerms.sizeLimit).contains)
    }
    .limited(to: [.lead]),
    Row(
      "--minority-wait TIME",
      "Keeps the lead without a majority, and takes it after TIME without one. Each side of a "
        + "network split then has a leader. It has no effect with --majority-of or "
        + "--stop-in-minority."
    )
    .accepts("a duration from 0s to 24h, such as 0s or 2min", default: "unlimited") {
      $0.node.minorityWait = try ValueText.duration($1.text()).validated { $0 <= .seconds(86_400) }
    }
    .limited(to: [.lead]),
    NodeOptions.minorityOption.applied(to: \Self.node).limited(to: [.lead]),
    NodeOptions.statusPageOption.describingDefault { _ in "local" }
      .applied(to: \Self.node).limited(to: [.lead]),
    NodeOptions.pageHostOption.applied(to: \Self.node).limited(to: [.lead]),
    NodeOptions.showEncryptedOption.applied(to: \Self.node).limited(to: [.lead]),
    Row("--stop-timeout TIME", "The time between SIGTERM and SIGKILL when COMMAND is stopped.")
      .duration(\.stopTimeout, "0s..24h", "500ms or 30s").limited(to: [.lead, .watch]),
    Row("--timeout TIME", "How long to wait for an answer.")
      .duration(\.timeout, "10ms..60min", "500ms or 10s")
      .limited(to: Subcommand.allCases.filter { $0 != .lead }),
    NodeOptions.controlOption("Uses the node that has this --control, and joins no cluster.")
      .describingDefault { _ in "$GRAPEVINE_CONTROL" }
      .applied(to: \Self.node).limited(to: Subcommand.allCases.filter { $0 != .lead }),
    Row("--json", "Prints one JSON object per line instead of text.").flag(\.isJSON),
  ]

  private static let nodeOptionNames = Set(nodeTable.map(\.name))

  private static let nodeTable: [Row] =
    ([
      Option<NodeOptions>(
        "--join ADDRESS",
        "Joins the cluster as a node, through this one. Repeat the option for more nodes."
      )
      .accepts(PeerAddress.rule, default: ":7000") {
        $0.joinAddresses.append(try AddressArgument.normalized($1.text()))
      }
      .repeatable,
      NodeOptions.bindOption.describingDefault { _ in "a free port" },
    ] + NodeOptions.sharedOptions)
    .map { option in
      // In a list of members, a zone would pass for a filter.
      let commands = Subcommand.joiningCommands.filter { $0 != .members || option.name != "--zone" }
      return option.applied(to: \Self.node).limited(to: commands)
    }
}

extension Subcommand {
  var usageError: UsageError { UsageError("the command is \(usage), as in: grapevine \(example)") }
}

extension Argument {
  func operandText() throws -> String {
    guard let text = try? text() else { throw UsageError("“\(self)” is not valid UTF-8") }
    return text
  }
}
