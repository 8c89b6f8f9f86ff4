internal import GrapevineCommandLine

/// The text that `node --help` prints.
enum NodeHelp {
  static func help(executable: String) -> CommandHelp {
    CommandHelp(
      name: "node",
      summary: "runs a real node, prints cluster events, and takes commands",
      usage: ["usage: \(executable) node [OPTIONS]"],
      explanation: explanation,
      options: NodeOptions.table.map { .init($0, defaults: NodeOptions()) },
      details: [
        ("commands on standard input:", Request.instructionUsages),
        ("events, which --json has in “event”:", [("", events.joined(separator: ", "))]),
        ("exit status:", exitStatuses),
      ]
    )
  }

  private static let explanation = """
    Each line has the seconds since the start, an event, and the member that it is about. Values \
    are bytes: what isn't plain text is shown in quotes, with \\n, \\r, \\t, \\xHH and \\u{…}, and \
    you can type it the same way. With --json, a value that is UTF-8 is in "value", any other in \
    "base64". SIGINT (Ctrl-C), SIGTERM and SIGHUP make the node leave gracefully. \
    Under systemd, SIGHUP makes it read the key file again instead. \
    When it leaves, commands of --on get time to finish. A \
    second signal ends it at once. Signals that are ignored at the start, as with nohup, stay \
    ignored. A line that begins with # is a comment. The node continues when standard input \
    ends. Without --control, it leaves when nothing reads its output any more. Each option can \
    also come from the environment: GRAPEVINE_KEY_FILE sets --key-file.
    """

  /// The event names that can appear in text or JSON output, excluding responses to commands.
  private static let events = [
    "started", "waiting", "connected", "unreached", "alone", "joined", "leaving", "left", "down",
    "up", "restarted", "expired", "set", "deleted", "conflict", "missed", "stopping", "gone",
    "message", "question", "handled", "failed", "unhealthy", "warning", "error",
  ]

  private static let exitStatuses = [
    ("0", "The node left the cluster."),
    (
      "1",
      "The node could not bind or join, another live member has its name, or a command "
        + "failed with --fail-on-error."
    ),
    ("2", "Wrong arguments."),
    ("130, 143", "A second signal ended it: SIGINT or SIGTERM."),
  ]
}
