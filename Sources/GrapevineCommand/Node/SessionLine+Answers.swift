internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

// The output lines for startup, shutdown and the commands on standard input.
extension SessionLine {
  /// Creates the startup line.
  ///
  /// If no `--join` address was given, the line also shows how to join this node.
  init(started node: Node, _ options: NodeOptions) {
    let label = options.label.map(\.trimmed)
    let labelText = label.map(ByteText.word)
    let zoneText = node.zone.map { " in \($0)" } ?? ""
    let location = "\(node.address)\(zoneText)\(labelText.map { ", label \($0)" } ?? "")"
    let pid = ProcessIdentity.pid
    let page = options.pageURL(bound: node.runtime.boundEndpoint, advertised: node.address)
    let fields = node.id.fields.adding([
      "address": "\(node.address)", "label": label, "page": page, "pid": pid, "zone": node.zone,
    ])
    self.init("started", "\(ByteText.word(node.id.name)) at \(location), pid \(pid)", fields)
    if options.statusPage != .off {
      details = ["status page: \(page ?? "needs --status-page network, or --bind :PORT")"]
    }
    guard options.joinAddresses.isEmpty else { return }
    // Quote IPv6 addresses, because some shells treat brackets as a glob pattern.
    let address = node.address.isIPv6 ? "'\(node.address)'" : "\(node.address)"
    details += [
      "to join it from another terminal:",
      "\(ProcessIdentity.executable) node --bind :0 --join \(address)"
        + (options.preset == .lan ? "" : " --preset \(options.preset)")
        + (labelText.map { " --label \($0)" } ?? "")
        + (options.keyFile.map { " --key-file \(ByteText.word($0))" } ?? ""),
    ]
  }

  /// Creates the member list, using the same table as `grapevine members`.
  init(membersOf node: Node) throws {
    let (members, peers) = (node.members, node.metrics.peers)
    let values = members.map { member in
      let silence = peers.first { $0.id == member.id }?.silence
      return Self.fields(of: member).adding(["heard": silence.map(Self.rounded)])
    }
    let live = members.count(where: \.isLive)
    self.init("members", "\(members.count) known, \(live) live", ["members": values])
    details = AnswerText.members(
      try InProcessPage(node: node).getWithReleases("/members", having: "members")
    )
  }

  private static func fields(of member: Member) -> JSON {
    member.id.fields.adding([
      "address": "\(member.address)", "state": state(of: member), "part": "\(member.shardState)",
      "keys": member.entries.count, "version": member.version, "self": JSON.boolean(member.isSelf),
      "role": "\(member.shardState)", "keyCount": member.entries.count, "zone": member.zone,
    ])
  }

  private static func state(of member: Member) -> String {
    member.hasLeft ? "left" : member.isDown ? "down" : member.isLeaving ? "leaving" : "live"
  }

  /// Creates the output of `show`: one member and all its keys.
  init(show member: Member) {
    let entries = member.entries
      .sorted { $0.key.utf8.lexicographicallyPrecedes($1.key.utf8) }
    let rows = entries.map { entry in
      [ByteText.word(entry.key), ByteText.formatted(entry.value, limit: 60), "\(entry.version)"]
    }
    let state = "\(Self.state(of: member)), \(member.shardState), version \(member.version)"
    let fields = Self.fields(of: member).adding(["entries": entries.map(\.fields)])
    let place = "\(member.address)" + (member.zone.map { " in \($0)" } ?? "")
    self.init("show", "\(ByteText.word(member.name)) at \(place), \(state)", fields)
    let table = TextTable.lines([["KEY", "VALUE", "VERSION"]] + rows, alignLeft: true)
    details = entries.isEmpty ? ["no keys"] : table
  }

  /// Creates the output of `metrics`.
  ///
  /// JSON output has all counters. Text output omits counters that are zero.
  init(metrics: GossipMetrics) {
    var counters: [(String, JSON)] = []
    for case let (name?, value as Int) in Mirror(reflecting: metrics).children {
      counters.append((name, value.json))
    }
    let drops = GossipMetrics.DropReason.allCases.map { ("\($0)", metrics.drops[$0].json) }
    let nonzero = (counters + drops.map { ("drops.\($0)", $1) }).filter { $0.1 != .integer(0) }
    let fields = JSON.object(counters).adding(["drops": JSON.object(drops)])
    self.init("metrics", "counters since the start that aren't zero", fields)
    details = TextTable.lines([["COUNTER", "VALUE"]] + nonzero.map { [$0, $1.line] })
  }

  /// Creates the output of `prometheus`: all metrics in the Prometheus text format.
  init(prometheusOf node: Node) {
    let text = String(decoding: node.statusPageResponse(for: "/metrics").body, as: UTF8.self)
    self.init("metrics", "in the Prometheus text format", ["prometheus": text])
    details = text.split(separator: "\n").map(String.init)
  }

  static var help: SessionLine {
    let usages = Request.instructionUsages
    var line = SessionLine("help", "commands:", ["commands": usages.map(\.0)])
    line.details = usages.map { $0.padded(to: 22) + $1 }
    return line
  }

  /// Creates the last line, which reports how many notified members acknowledged the leave.
  init(gone report: LeaveReport) {
    let (asked, acknowledged) = (report.asked.map(\.name), report.acknowledged.map(\.name))
    let text = "acknowledged by \(acknowledged.count) of \(asked.count) notified members"
    let fields: JSON = ["asked": asked, "acknowledged": acknowledged]
    self.init("gone", asked.isEmpty ? "no other member was live" : text, fields)
  }
}
