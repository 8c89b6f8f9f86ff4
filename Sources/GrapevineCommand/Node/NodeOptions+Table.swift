internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

/// Defines the name, help text and parser of each node option.
extension NodeOptions {
  private typealias Row = Option<NodeOptions>

  /// All options of `node`, in the order in which the help lists them.
  static let table: [Option<NodeOptions>] =
    [bindOption, joinOption] + sharedOptions + nodeOnlyOptions

  static let bindOption =
    Row(
      "--bind ADDRESS",
      "The address to listen on, by UDP and TCP: :7000 for all interfaces, 127.0.0.1:7000 or "
        + "[::1]:7000 for one; port 0 picks a free port."
    )
    .accepts("“:port”, “IPv4 address:port” or “[IPv6 address]:port”", default: ":7000") {
      $0.bind = try $1.text()
    }

  private static let joinOption =
    Row(
      "--join ADDRESS",
      "The address or host name of another node; the default port is this node's own. Repeat the "
        + "option for more nodes; one that answers is enough."
    )
    .accepts("\(PeerAddress.rule), one for each --join", default: "none, so others join this node")
  {
    $0.joinAddresses.append(
      AddressArgument.candidates(try AddressArgument.normalized($1.text()))[0]
    )
  }
  .repeatable

  /// The options shared by all commands that join a cluster.
  static let sharedOptions: [Option<NodeOptions>] = [
    Row(
      "--join-timeout TIME",
      "How long to retry these addresses. If no other node answers in that time, the node "
        + "continues alone if one of them is its own and none refuses it; otherwise it exits with "
        + "status 1."
    )
    .duration(\.joinTimeout, "100ms..24h", "10s"),
    Row(
      "--advertise ADDRESS",
      "The address at which others reach the node, if it isn't the bound one."
    )
    .accepts(
      "an IPv4 or IPv6 address that others can reach, with or without a port",
      default: "the bound address, or that of an interface"
    ) { $0.advertise = try $1.text() },
    Row("--tcp-only", "Uses no UDP, for networks that drop it. Set it on all nodes.")
      .flag(\.isTCPOnly),
    Row("--no-fast-detection", "Keeps no liveness connections, and finds crashes by silence.")
      .flag(\.disablesFastDetection),
    Row(
      "--name NAME",
      "The node's name. A restarted node with the same name replaces the previous instance."
    )
    .accepts("1 to 255 bytes of UTF-8", default: "HOST-PORT, or HOST-PID with port 0") {
      $0.explicitName = try $1.text()
    },
    Row("--zone ZONE", "The node's availability zone, such as eu-west-1a. It keeps traffic near.")
      .accepts(ZoneName.rule) {
        $0.zone = try Optional($1.text()).validated { ZoneName.isValid($0.trimmed.utf8) }
      },
    Row("--label LABEL", "The cluster's label. Nodes join only nodes with the same label.")
      .accepts("1 to 255 bytes of UTF-8") { $0.label = try $1.text() },
    Row(
      "--preset NETWORK",
      "The gossip settings: local for one machine, lan for one data centre, wan for several. Set "
        + "the same one on all nodes."
    )
    .choice(\.preset, ["local": .local, "lan": .lan, "wan": .wan]),
    Row("--interval TIME", "Overrides the preset's gossip interval. Set the same one on all nodes.")
      .duration(\.interval, "10ms..60min", "500ms or 2s"),
    Row(
      "--key-file FILE",
      "Encrypts with the first key in FILE, and accepts all of them. Each line has a key, as "
        + "openssl rand -hex 32 prints it. Needs a build with the trait Encryption."
    )
    .file(\.keyFile),
    Row(
      "--encryption MODE",
      "What --key-file does: accept only decrypts, seal also encrypts, and require also refuses "
        + "plain traffic. To encrypt a running cluster, take all nodes through them in this order."
    )
    .choice(\.sealingMode, ["accept": .accept, "seal": .seal, "require": .require]),
    Row(
      "--trust-network",
      "Admits other hosts without --key-file. Any host that reaches the port can then read all "
        + "keys, and run the handlers."
    )
    .flag(\.trustsNetwork),
    Row("--packet-size BYTES", "The largest UDP payload. Lower it on all nodes for a small MTU.")
      .count(\.packetSize, 560...65_507, default: "that of the preset"),
  ]

  static func controlOption(_ explanation: String) -> Option<NodeOptions> {
    Row("--control PATH", explanation)
      .accepts("the path of a Unix socket, of at most \(UnixAddress.sizeLimit) bytes") {
        $0.controlPath = try ValueText.path($1.text()).validated {
          $0.utf8.count <= UnixAddress.sizeLimit
        }
      }
  }

  static let statusPageOption =
    Row(
      "--status-page WHO",
      "Who can read members, keys and values by HTTP on the node's port: off (nobody), local "
        + "(this machine) or network (all who reach the port). metrics is like local, but all "
        + "can read /metrics and the probes."
    )
    .choice(
      \.statusPage,
      ["off": .off, "local": .local, "metrics": .metrics, "network": .network]
    )

  static let pageHostOption: Option<NodeOptions> =
    Row("--page-host NAME", "A host name under which a network page answers. Repeat it for more.")
    .accepts("a host name without a port") { $0.pageHosts.append(try $1.text()) }.repeatable

  static let showEncryptedOption: Option<NodeOptions> =
    Row("--show-encrypted", "Lets the status page show an encrypted cluster, unencrypted.")
    .flag(\.showsEncryptedCluster)

  static let minorityOption: Option<NodeOptions> =
    Row(
      "--stop-in-minority",
      "Isn't ready while the node looks for its cluster, or is in a minority. It "
        + "looks without a timeout. Set it on all nodes."
    )
    .flag(\.stopsInMinority)

  private static let nodeOnlyOptions: [Row] = [
    controlOption("Serves this user's commands, such as grapevine set, on a Unix socket at PATH."),
    Row(
      "--set KEY=VALUE",
      "A key that the node has from the start. Repeat the option for more keys."
    )
    .accepts(
      "KEY=VALUE, such as role=web, with a key of 1 to 1024 bytes of UTF-8, without white space "
        + "around it, that does not begin with \(ReservedKeys.prefix)"
    ) { $0.initialKeys.append(try InitialKey($1).validated()) }
    .repeatable,
    Row(
      "--check KEY=VALUE COMMAND",
      "A key that the node has only while COMMAND, run with /bin/sh, exits with status 0. Repeat "
        + "the option for more keys."
    )
    .accepts("such as --check service/web=10.0.0.5:80 'curl -fsS localhost'") { options, value in
      let (limit, command) = (GossipConfiguration().valueSizeLimit, value.pair.second)
      guard let entry = InitialKey(value.pair.first), entry.value.count <= limit else {
        throw ValueProblem.reason("it must be KEY=VALUE as for --set, such as service/web=web-1:80")
      }
      guard command != "" else { throw ValueProblem.reason("its command is empty") }
      options.checks.append(KeyCheck(key: entry.key, value: entry.value, command: command))
    }
    .repeatable,
    Row("--check-interval TIME", "The pause between two runs of such a command.")
      .duration(\.checkInterval, "10ms..24h", "500ms or 10s"),
    Row("--check-timeout TIME", "How long such a command may run before it counts as failed.")
      .duration(\.checkTimeout, "10ms..24h", "500ms or 10s"),
    Row("--check-runs N", "How many runs in a row must agree before the key comes or goes.")
      .count(\.checkRunCount, 1...1_000),
    Row(
      "--state STATE",
      "The node's part in sharding: a participant owns keys, a viewer doesn't."
    )
    .choice(\.state, ["viewer": .viewer, "participant": .participant]),
    minorityOption,
    statusPageOption,
    pageHostOption,
    showEncryptedOption,
    Row(
      "--on TOPIC COMMAND",
      "Runs COMMAND with /bin/sh for each message and question on TOPIC. It gets the payload on "
        + "standard input, and its output is the answer. Repeat the option for more topics."
    )
    .accepts("such as --on load 'cat /proc/loadavg'") { options, value in
      let (topic, command) = (try value.pair.first.text(), value.pair.second)
      do { try MessageRefusal.check(topic: topic) } catch { throw ValueProblem.reason("\(error)") }
      guard !options.handlers.contains(where: { $0.topic == topic }) else {
        throw ValueProblem.reason("a topic can have only one command")
      }
      options.handlers.append(TopicHandler(topic: topic, command: command))
    }
    .repeatable,
    Row("--on-timeout TIME", "How long such a command may run.")
      .duration(\.handlerTimeout, "10ms..24h", "10s"),
    Row("--fail-on-error", "Leaves and exits with status 1 when a command on standard input fails.")
      .flag(\.failsOnError),
    Row(
      "--hide-values",
      "Prints only the sizes of changed values and of the answers of --on, even on a terminal or "
        + "with --json."
    )
    .flag(\.hidesValues),
    Row("--json", "Prints one JSON object per line instead of text.").flag(\.isJSON),
  ]
}

extension NodeOptions.InitialKey {
  /// Parses `KEY=VALUE`; the key must be UTF-8, and the value can be any bytes.
  fileprivate init?(_ argument: Argument) {
    let (name, value) = argument.parts
    guard let value, let key = try? name.text(), key == key.trimmed,
      1...GossipConfiguration().keySizeLimit ~= key.utf8.count,
      !key.hasPrefix(ReservedKeys.prefix)
    else { return nil }
    self.init(key: key, value: value.bytes)
  }
}
