internal import Glibc
internal import GrapevineCommandLine

/// Runs the program `grapevine`, and returns its exit status.
@_cdecl("grapevine_main")
public func runGrapevine() -> CInt {
  do {
    return try Invocation(arguments: Argument.ofProcess).run()
  } catch is QueryOutput.Closed {
    return 0
  } catch {
    StandardError.write("grapevine: \(error)\n")
    return error is UsageError ? 2 : 1
  }
}

/// Parses the command line of `grapevine` and dispatches to the requested command.
enum Invocation {
  /// Prints the help or the version.
  case text(String)
  case node([Argument])
  case command(Subcommand, CommandOptions)

  /// Parses the arguments that follow the program's name.
  ///
  /// - Throws: ``UsageError``, which names the invalid argument and the expected form.
  init(arguments: [Argument]) throws {
    let words = arguments.prefix { $0 != "--" }
    let rest = Array(arguments.dropFirst())
    guard let first = arguments.first, first != "help", !words.contains(where: \.isHelp) else {
      let topic = words.first { $0 != "help" && !$0.isOption }
      let help = topic.flatMap { Subcommand(rawValue: "\($0)")?.help } ?? Self.help
      self = .text(topic == "node" ? Self.program.help : help)
      return
    }
    if words.contains("--version") {
      self = .text(VersionText.text)
    } else if first == "node" {
      self = .node(rest)
    } else if let command = Subcommand(rawValue: "\(first)") {
      self = .command(command, try CommandOptions(rest, of: command))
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
    case .node(let arguments): return try Self.program.run(arguments)
    case .command(let command, let options): return try Self.run(command, options)
    }
    return 0
  }

  private static func run(_ command: Subcommand, _ options: CommandOptions) throws -> CInt {
    switch command {
    case .lead: return try LeadCommand(options).run()
    case .broadcast:
      return try CommandSession.run(options, MessageCommand(options, of: command).broadcast)
    case .ask: return try CommandSession.run(options, MessageCommand(options, of: command).ask)
    case .reach:
      let name = try options.operandTexts(1...1, of: command)[0]
      return try CommandSession.run(options) { try await $0.reach(name) }
    default: return try Query(command, options).run()
    }
  }
}

extension Invocation {
  /// The entry point of `grapevine node`.
  ///
  /// Its help shows the executable as the user typed it, because `grapevine` may not be on `PATH`.
  private static var program: NodeProgram {
    let command = ByteText.word(CommandLine.arguments.first ?? "grapevine")
    return NodeProgram(name: "grapevine", command: command)
  }

  static var help: String {
    let entries = Subcommand.allCases.map { ($0.usage, $0.summary) }
    let (queries, others) = (
      entries.prefix(Subcommand.queries.count), entries.dropFirst(Subcommand.queries.count)
    )
    let parts: [[String]] = [
      ["grapevine runs a node of a cluster, looks into a cluster, and uses it.", ""],
      [
        "usage: grapevine COMMAND [OPTIONS]", "       grapevine COMMAND --help",
        "       grapevine --version",
      ],
      Help.section("commands that read a node's status page:", Array(queries), 30),
      Help.section(
        "commands that join the cluster as a node:",
        [("node", "Runs a node.")] + others,
        30
      ),
    ]
    return parts.joined().joined(separator: "\n")
  }
}
