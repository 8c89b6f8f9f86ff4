internal import GrapevineCommandLine

/// The commands of `grapevine` other than `node`, with their help texts.
enum Subcommand: String, CaseIterable, Sendable {
  case members, watch, get, status, locks, topics
  case lead, broadcast, ask, reach

  /// The commands that read a status page.
  static let queries: [Subcommand] = [.members, .watch, .get, .status, .locks, .topics]
  /// The commands that can join the cluster as a node.
  ///
  /// A query joins only if it is given a node option. The other commands always join.
  static let joiningCommands = allCases.filter { $0 != .status && $0 != .topics }

  var usage: String {
    switch self {
    case .members, .watch, .status, .locks, .topics: "\(self) [HOST:PORT]"
    case .get: "get HOST:PORT MEMBER [KEY]"
    case .lead: "lead NAME -- COMMAND…"
    case .broadcast, .ask: "\(self) TOPIC [TEXT]"
    case .reach: "reach MEMBER"
    }
  }

  var example: String {
    switch self {
    case .members: "members :7000 --state live --key role=web"
    case .watch, .status, .locks, .topics: "\(self) :7000"
    case .get: "get :7000 web-1 role"
    case .lead: "lead --join web-1:7000 cron -- ./run-jobs"
    case .broadcast: "broadcast --join web-1:7000 deploy v42"
    case .ask: "ask --join web-1:7000 load"
    case .reach: "reach --join web-1:7000 db-1"
    }
  }

  var summary: String {
    switch self {
    case .members: "Lists the members."
    case .watch: "Prints changes until Ctrl-C."
    case .get: "Shows a member's keys, or one value."
    case .status: "Shows a node's own state and counters."
    case .locks: "Shows leaders, and who holds which lock."
    case .topics: "Shows a node's messages by topic."
    case .lead: "Runs a command on one host at a time."
    case .broadcast: "Sends a message to all members."
    case .ask: "Asks members, and prints their answers."
    case .reach: "Says by which ways a member answers."
    }
  }

  var help: String {
    let options = CommandOptions.table(for: self).map {
      ($0.usage, "\($0.explanation) Default: \($0.defaultText(CommandOptions())).")
    }
    let opening = [
      "grapevine \(self): \(summary)", "",
      "usage: grapevine \(self) [OPTIONS]\(usage.dropFirst(rawValue.count))",
      "as in: grapevine \(example)", "",
    ]
    let lines =
      opening
      + TextLayout.wrapped(explanation, Help.columns) + Help.section("options:", options, 24)
      + Help.section("exit status:", exitStatuses + [("2", "Wrong arguments.")], 24)
    return lines.joined(separator: "\n")
  }

  private var explanation: String {
    let payloadHelp = "TEXT is empty by default; with - it is read from standard input."
    return switch self {
    case .members, .status, .locks, .topics: "Without an address it asks :7000. \(Self.addressHelp)"
    case .watch: "If the node goes away, it says so and waits for it. \(Self.addressHelp)"
    case .get: "A pipe or file gets the exact bytes of a value. \(Self.addressHelp)"
    case .lead:
      """
      Joins the cluster, and runs COMMAND while it leads the election NAME. COMMAND gets the \
      fencing epoch in GRAPEVINE_EPOCH. When the lock is lost, COMMAND is stopped, and grapevine \
      stands for election again. When COMMAND ends by itself, grapevine exits, and another host \
      runs it. In a network split, each side can have a leader, unless all pass --majority-of. \
      With that option, COMMAND has only one gossip interval to stop when the lock is lost. \
      grapevine prints to standard error.
      """
    case .broadcast:
      "Joins the cluster, and waits until all members have the message. \(payloadHelp)"
    case .ask: "Joins the cluster, and asks. grapevine node --on answers. \(payloadHelp)"
    case .reach: "Joins the cluster, and tries MEMBER by packet, by stream and through relays."
    }
  }

  private static let addressHelp = """
    HOST:PORT is the address that a node gossips on, such as web-1:7000 or [::1]:7000, or the URL \
    of its status page, which must be on. :7000 is this machine. Put -- \
    before a word that begins with a hyphen.
    """

  private var exitStatuses: [(String, String)] {
    let (success, failure) =
      switch self {
      case .lead: ("", "The node could not join, or another live member has its name.")
      case .broadcast:
        ("All members have the message.", "Some may lack it, or the node could not join.")
      case .ask:
        (
          "All members of --to answered, or else all that have a handler.",
          "None answered, or one failed."
        )
      case .reach: ("The member answers packets and streams.", "It doesn't.")
      default:
        ("The node answered.", "The node can't be asked, or knows no such member, key or ring.")
      }
    let leadStatuses = [
      ("that of COMMAND", "COMMAND ran; 128 plus the signal if one ended it."),
      ("127", "COMMAND was not found, or is not executable."),
      ("129, 130, 143", "A signal came while it didn't lead."),
    ]
    return (self == .lead ? leadStatuses : [("0", success)]) + [("1", failure)]
  }
}
