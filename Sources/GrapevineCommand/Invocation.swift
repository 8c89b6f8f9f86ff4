internal import CGrapevineChild
internal import Glibc
internal import GrapevineCommandLine

/// Runs the program `grapevine`, and returns its exit status.
///
/// It takes the arguments of `main`, because `CommandLine` is empty where /proc isn't mounted.
@_cdecl("grapevine_main")
public func runGrapevine(_ count: CInt, _ words: UnsafePointer<UnsafePointer<CChar>>) -> CInt {
  grapevine_continue_under_init()
  defer { for queue: OutputQueue in [.standardOutput, .standardError] { queue.flush() } }
  do {
    let variables = OptionVariables(variables: OptionVariables.environment)
    let arguments = (0..<Int(count)).dropFirst().map { Argument(cString: words[$0]) }
    variables.warnings.forEach(Diagnostics.warn)
    return try Invocation(arguments: arguments, variables: variables).run()
  } catch is QueryOutput.Closed {
    return 0
  } catch {
    Diagnostics.fail(hidingKeys(in: "\(error)"))
    return error is UsageError ? 2 : 1
  }
}

/// Cuts each long run of hexadecimal digits, which may be a key that was put in the wrong place.
func hidingKeys(in text: String) -> String {
  text.split(whereSeparator: { !$0.isHexDigit }).filter { $0.count >= 24 }
    .sorted { $0.count > $1.count }.reduce(text) { $0.replacing($1, with: "…") }
}

/// Parses the command line of `grapevine` and dispatches to the requested command.
enum Invocation {
  /// Prints the help or the version.
  case text(String)
  case node(NodeOptions)
  case command(Subcommand, CommandOptions)

  /// Parses the arguments that follow the program's name.
  ///
  /// - Throws: ``UsageError``, which names the invalid argument and the expected form.
  init(arguments: [Argument], variables: OptionVariables = OptionVariables()) throws {
    let words = arguments.prefix { $0 != "--" }
    let rest = Array(arguments.dropFirst())
    guard let first = arguments.first, first != "help", !words.contains(where: \.isHelp) else {
      let topic = words.first { $0 != "help" && !$0.isOption }
      self = .text(Self.help(on: "\(topic ?? "")"))
      return
    }
    if words.contains("--version") {
      self = .text(VersionText.text)
    } else if first == "node" {
      self = .node(try NodeOptions(arguments: rest, variables: variables))
    } else if let command = Subcommand(rawValue: "\(first)") {
      self = .command(command, try CommandOptions(rest, of: command, variables: variables))
    } else if first.isOption {
      throw UsageError("a command must come before “\(first)”: grapevine --help lists them")
    } else {
      let names = ["node"] + Subcommand.allCases.map(\.rawValue) + ["help"]
      throw UsageError(unknown: "command", "\(first)", among: names)
    }
  }

  func run() throws -> CInt {
    signal(SIGPIPE, SIG_IGN)
    switch self {
    case .text(let text): StandardOutput.write(text + "\n")
    case .node(let options): return try NodeSession.run(options)
    case .command(let command, let options): return try Self.run(command, options)
    }
    return 0
  }

  private static func run(_ command: Subcommand, _ options: CommandOptions) throws -> CInt {
    switch command {
    case .lead: return try LeadCommand(options).run()
    case .watch where !options.keys.isEmpty: return try WatchCommand(options).run()
    case .set, .delete, .reload, .leave, .broadcast, .ask, .map, .reach, .recover:
      guard options.controlClient != nil || !Subcommand.changes.contains(command) else {
        let advice = "as in: grapevine \(command.example)"
        throw UsageError("\(command) needs --control PATH or GRAPEVINE_CONTROL, \(advice)")
      }
      let request = try Request(command, options)
      if let client = options.controlClient { return try client.run(request) }
      let output = RequestOutput.command(
        options.style,
        write: { try QueryOutput.standard.write($0) },
        diagnose: Diagnostics.relay
      )
      return try CommandSession.run(options) {
        try await Executor($0.node, session: nil, output: output).start(request)?() ?? 0
      }
    default: return try Query(command, options).run()
    }
  }
}

extension Invocation {
  private static func help(on topic: String) -> String {
    switch topic {
    case "node": NodeHelp.help(executable: ProcessIdentity.executable).text
    case "man": ManPage.text
    case "bash": Completion.bash
    case "zsh": Completion.zsh
    default: Subcommand(rawValue: topic)?.help ?? help
    }
  }

  static var help: String {
    func section(_ title: String, _ commands: [Subcommand], first: [(String, String)] = [])
      -> [String]
    {
      Help.section(title, first + commands.map { ($0.usage, $0.summary) }, 30)
    }
    let parts: [[String]] = [
      ["grapevine runs a node of a cluster, looks into a cluster, and uses it.", ""],
      [
        "usage: grapevine COMMAND [OPTIONS]", "       grapevine COMMAND --help",
        "       grapevine help man|bash|zsh    prints the man page, or completion",
        "       grapevine --version",
      ],
      section("commands that run a node:", [.lead], first: [("node", "Runs a node.")]),
      section("commands that read a node's status page or control socket:", Subcommand.queries),
      section(
        "commands that join the cluster, or use a control socket:",
        [.broadcast, .ask, .map, .reach, .recover]
      ),
      section("commands that change a node through its control socket:", Subcommand.changes),
    ]
    return parts.joined().joined(separator: "\n")
  }
}
