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

/// What the arguments of `grapevine` ask for.
enum Invocation {
  /// Help, or the version.
  case text(String)
  case node([Argument])
  case query(Query)

  /// Reads the arguments that follow the program's name.
  ///
  /// - Throws: ``UsageError``, which names the argument and says what would be right.
  init(arguments: [Argument]) throws {
    let words = arguments.prefix { $0 != "--" }
    let rest = Array(arguments.dropFirst())
    guard let first = arguments.first, first != "help", !words.contains(where: \.isHelp) else {
      let topic = words.first { $0 != "help" && !$0.isOption }
      self = .text(topic == "node" ? Self.program.help : Self.help)
      return
    }
    if words.contains("--version") {
      self = .text(VersionText.text)
    } else if first == "node" {
      self = .node(rest)
    } else if let kind = Query.Kind(rawValue: "\(first)") {
      self = .query(try Query(kind, arguments: rest))
    } else if first.isOption {
      throw UsageError("a command must come before “\(first)”: grapevine --help lists them")
    } else {
      let names = ["node"] + Query.Kind.allCases.map(\.rawValue) + ["help"]
      throw UsageError(no: "command", "\(first)", among: names)
    }
  }

  func run() throws -> CInt {
    signal(SIGPIPE, SIG_IGN)
    switch self {
    case .text(let text): StandardOutput.write(text + "\n")
    case .node(let arguments): return try Self.program.run(arguments)
    case .query(let query): try query.run(to: .standard)
    }
    return 0
  }
}

extension Invocation {
  /// Its command is what was typed, since it may not be installed.
  private static var program: NodeProgram {
    let command = ByteText.word(CommandLine.arguments.first ?? "grapevine")
    return NodeProgram(name: "grapevine", command: command)
  }

  static var help: String {
    let node = ("node [OPTIONS]", "Runs a node; see grapevine node --help.")
    let options = Query.Options.table.map {
      ($0.usage, "\($0.explanation) Default: \($0.standard(Query.Options())).")
    }
    let parts: [[String]] = [
      ["grapevine runs a node of a cluster, or asks a running one what it knows.", ""],
      ["usage: grapevine COMMAND [OPTIONS]", "       grapevine --version"],
      Help.section("commands:", [node] + Query.Kind.allCases.map { ($0.usage, $0.summary) }, 30),
      [""], TextLayout.wrapped(explanation, Help.columns),
      Help.section("options of members, watch, get and status:", options, 18),
      Help.section("exit status:", statuses, 18),
    ]
    return parts.joined().joined(separator: "\n")
  }

  private static let explanation = """
    HOST:PORT is the address that a node gossips on, such as :7000 (this machine), web-1:7000 or \
    [::1]:7000, or the URL of its status page, which must be on. The default port is 7000. Put -- \
    before a member or key that begins with a hyphen.
    """

  private static let statuses = [
    ("0", "The node answered, or nothing reads the output any more."),
    ("1", "The node can't be asked, or knows no such member or key."),
    ("2", "Wrong arguments."),
  ]
}
