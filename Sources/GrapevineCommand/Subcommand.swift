internal import GrapevineCommandLine

/// The commands of `grapevine` other than `node`, with their help texts.
enum Subcommand: String, CaseIterable, Sendable {
  case doctor, members, watch, get, status, locks, topics
  case lead, broadcast, ask, map, reach, recover
  case set, delete, reload, leave

  /// The commands that read a status page.
  static let queries: [Subcommand] = [.doctor, .members, .watch, .get, .status, .locks, .topics]
  /// The commands that change the local node, and so need its control socket.
  static let changes: [Subcommand] = [.set, .delete, .reload, .leave]
  /// The commands that can join the cluster as a node.
  ///
  /// A query joins only if it is given a node option. The others join unless they have a socket.
  static let joiningCommands = allCases.filter { !(changes + [.status, .topics]).contains($0) }

  var usage: String {
    switch self {
    case .doctor, .members, .watch, .status, .locks, .topics: "\(self) [HOST:PORT]"
    case .get: "get HOST:PORT MEMBER [KEY]"
    case .lead: "lead NAME -- COMMAND…"
    case .broadcast, .ask: "\(self) TOPIC [TEXT]"
    case .map: "map ACTION MAP [KEY [VALUE]]"
    case .reach: "reach MEMBER"
    case .set: "set KEY VALUE"
    case .delete: "delete KEY"
    case .recover, .reload, .leave: rawValue
    }
  }

  var example: String {
    switch self {
    case .members: "members :7000 --state live --key role=web"
    case .doctor, .watch, .status, .locks, .topics: "\(self) :7000"
    case .get: "get :7000 web-1 role"
    case .lead: "lead --join web-1:7000 scheduler -- ./scheduler"
    case .broadcast: "broadcast --join web-1:7000 deploy v42"
    case .ask: "ask --join web-1:7000 load"
    case .map: "map --join web-1:7000 set flags/ beta true"
    case .reach: "reach --join web-1:7000 db-1"
    case .recover: "recover --join web-1:7000"
    case .set: "set --control /run/grapevine/control role db"
    case .delete: "delete --control /run/grapevine/control role"
    case .reload, .leave: "\(self) --control /run/grapevine/control"
    }
  }

  var summary: String {
    switch self {
    case .doctor: "Says what is wrong with the cluster."
    case .members: "Lists the members."
    case .watch: "Prints changes, or runs a command for them."
    case .get: "Shows a member's keys, or one value."
    case .status: "Shows a node's own state and counters."
    case .locks: "Shows leaders, and who holds which lock."
    case .topics: "Shows a node's messages by topic."
    case .lead: "Runs a command on one host at a time."
    case .broadcast: "Sends a message to all members."
    case .ask: "Asks members, and prints their answers."
    case .map: "Reads, changes or watches a shared map."
    case .reach: "Says by which ways a member answers."
    case .recover: "Goes on without voters that are gone."
    case .set: "Sets a key of the node."
    case .delete: "Deletes a key of the node."
    case .reload: "Makes the node read its key file again."
    case .leave: "Makes the node leave and exit."
    }
  }

  var help: String { commandHelp.text }

  var commandHelp: CommandHelp {
    CommandHelp(
      name: rawValue,
      summary: summary,
      usage: [
        "usage: grapevine \(self) [OPTIONS]\(usage.dropFirst(rawValue.count))",
        "as in: grapevine \(example)",
      ],
      explanation: explanation,
      options: CommandOptions.table(for: self).map { .init($0, defaults: CommandOptions()) },
      details: [("exit status:", exitStatuses + [("2", "Wrong arguments.")])]
    )
  }

  private var explanation: String {
    let payloadHelp = "TEXT is empty by default; with - it is read from standard input."
    return switch self {
    case .members, .status, .locks, .topics: "Without an address it asks :7000. \(Self.addressHelp)"
    case .doctor:
      """
      Asks all members for their problems, and has each test its paths to three others. That \
      takes up to 4s. Each line names the members, the cause and the cure. Without an address it \
      asks :7000. \(Self.addressHelp)
      """
    case .watch:
      """
      grapevine watch --key KEY -- COMMAND… runs COMMAND at the start and after changes, one run \
      at a time. COMMAND gets the live members' values on standard input, one on each line. This \
      form joins the cluster unless it has --control. Without --key, watch prints all changes. If \
      the node goes away, it says so and waits for it. \(Self.addressHelp)
      """
    case .get: "A pipe or file gets the exact bytes of a value. \(Self.addressHelp)"
    case .lead:
      """
      Joins the cluster, and runs COMMAND while it leads the election NAME. COMMAND gets the \
      fencing epoch in GRAPEVINE_EPOCH. When the lock is lost, COMMAND is stopped, and grapevine \
      stands for election again. When COMMAND ends by itself, grapevine exits, and another host \
      runs it. A host leads only while it reaches most voters, and COMMAND has one gossip interval \
      to stop when it no longer does. grapevine prints to standard error.
      """
    case .broadcast:
      "Waits until all members have the message. \(payloadHelp)"
    case .ask: "Asks all members by default. grapevine node --on answers. \(payloadHelp)"
    case .map:
      """
      The actions are get MAP [KEY], set MAP KEY VALUE, delete MAP KEY and watch MAP. A change \
      returns when all members have it. Every grapevine node then keeps the map. With - as VALUE, \
      set reads standard input. A pipe or file gets the exact bytes of one key's value.
      """
    case .reach: "Tries MEMBER by packet, by stream and through relays."
    case .recover:
      """
      Lets the cluster take locks and elect leaders again, after it has lost too many voters. Run \
      it only if their hosts have stopped for good: if they still run, each side gets a leader. It \
      changes nothing if enough voters answer.
      """
    case .set: "With - as VALUE, it reads standard input. Put -- before a value such as -5."
    case .delete: "It fails if the node has no such key."
    case .reload:
      """
      A bad file changes nothing. It also fails if GRAPEVINE_KEY_FILE or GRAPEVINE_ENCRYPTION \
      differs from the node's option, because those need a restart.
      """
    case .leave: "It returns when the node has left, and its port and socket are free."
    }
  }

  private static let addressHelp = """
    HOST:PORT is the address that a node gossips on, such as web-1:7000 or [::1]:7000, or the URL \
    of its status page, which must be on. :7000 is this machine. Leave it out with --control. \
    Put -- before a word that begins with a hyphen.
    """

  private var exitStatuses: [(String, String)] {
    let (success, failure) =
      switch self {
      case .lead: ("", "The node could not join, or another live member has its name.")
      case .broadcast:
        (
          "All members that are still live have the message.",
          "Some may lack it, or the node could not join."
        )
      case .ask:
        (
          "All members of --to answered, or else all that have a handler.",
          "None answered, or one failed."
        )
      case .doctor: ("All members answered, and all is well.", "There is a problem.")
      case .map: ("It is done.", "The map has no such key, or the cluster didn't confirm a change.")
      case .reach: ("The member answers packets and streams.", "It doesn't.")
      case .recover:
        ("The cluster can take locks.", "The node could not join, or can't be reached.")
      case .watch: ("A signal or a closed output ended --key.", "The node can't be asked.")
      case .set, .delete, .reload, .leave:
        ("The node has done it.", "It refused, or can't be reached.")
      default:
        ("The node answered.", "The node can't be asked, or knows no such member, key or ring.")
      }
    let leadStatuses = [
      ("that of COMMAND", "COMMAND ran; 128 plus the signal if one ended it."),
      ("126", "COMMAND could not be started."),
      ("127", "COMMAND was not found, or is not executable."),
      ("129, 130, 143", "A signal came while it didn't lead."),
    ]
    return (self == .lead ? leadStatuses : [("0", success)]) + [("1", failure)]
  }
}
