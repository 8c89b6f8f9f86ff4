internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

/// Formats status page responses as text, escaping all strings with ``ByteText``.
enum AnswerText {
  static func members(_ answer: JSON) -> [String] {
    let members = sorted(answer.list("members"), by: "name")
    let hasLeft = { (member: JSON) in member.string("state") == "left" }
    let zone = members.contains { $0.string("zone") != nil } ? ["zone"] : []
    let hasReleases = members.contains { $0.string("release") != nil }
    let isEncrypted = members.contains { $0.string("encryption") != nil }
    let rows = (members.filter { !hasLeft($0) } + members.filter(hasLeft)).map {
      member -> [String] in
      let keys = member.list("keys").map { "\($0.word("key"))=\(value(of: $0, limit: 24))" }
      let roundTrip = member["roundTripMilliseconds"].flatMap { 0..<1e9 ~= $0 ? $0.fixed(1) : nil }
      let setup: [String] =
        (hasReleases ? [member.word("release")] : [])
        + (isEncrypted ? [encryption(of: member)] : [])
      let facts: [String] =
        (["name", "address", "state", "role"] + zone).map(member.word) + [
          age(member.count("ageSeconds")),
          member.isTrue("self") ? "self" : roundTrip.map { "\($0)ms" } ?? "-",
          member.word("lagVersions"),
        ]
      let keyList = (keys + omittedKeys(of: member)).joined(separator: ", ")
      return facts + setup + [lockSummary(of: member), keyList]
    }
    var header: [String] = ["NAME", "ADDRESS", "STATE", "SHARDING"] + zone.map { $0.uppercased() }
    header += ["AGE", "RTT", "LAG"] + (hasReleases ? ["RELEASE"] : [])
    header += (isEncrypted ? ["ENCRYPTION"] : []) + ["LOCKS", "KEYS"]
    return TextTable.lines([header] + rows, alignLeft: true)
  }

  private static func lockSummary(of member: JSON) -> String {
    let count = member.count("lockCount") ?? 0
    let parts =
      member.list("leads").map { "leads \((["name": $0] as JSON).word("name"))" }
      + (count > 0 ? ["\(count)"] : [])
    return parts.isEmpty ? "-" : parts.joined(separator: ", ")
  }

  static func sorted(_ objects: [JSON], by field: String) -> [JSON] {
    objects.map { (name: $0.string(field) ?? "", object: $0) }
      .sorted { $0.name.naturallyPrecedes($1.name) }.map(\.object)
  }

  static func member(_ member: JSON) -> [String] {
    let word = member.word
    let state = "\(word("state")), \(word("role")), version \(word("version"))"
    let rows = member.list("keys").map {
      [$0.word("key"), value(of: $0, limit: 60), $0.word("version")]
    }
    let table = TextTable.lines([["KEY", "VALUE", "VERSION"]] + rows, alignLeft: true)
    let zone = member.string("zone") == nil ? "" : " in \(word("zone"))"
    return ["\(word("name")) at \(word("address"))\(zone), \(state)"]
      + (rows.isEmpty ? ["no keys"] : table) + omittedKeys(of: member)
  }

  static func status(_ status: JSON) -> [String] {
    let (word, count) = (status.word, (status.member("members") ?? .null).word)
    func size(_ name: String) -> String { status.count(name).map(NumberText.bytes) ?? "-" }
    let live = "\(count("live")) live (\(count("suspected")) suspected, \(count("leaving")) leaving"
    var rows: [[String]] = [
      ["name", word("name")],
      ["address", word("address")],
      ["status", "\(word("status")), \(status.isTrue("ready") ? "ready" : "not ready")"],
      ["uptime", age(status.count("uptimeSeconds"))],
      ["members", "\(live)), \(count("down")) down, \(count("left")) left"],
      ["label", word("label")],
      ["encrypted", status.isTrue("encrypted") ? "yes" : "no"],
      ["interval", "\(word("intervalMilliseconds"))ms"],
      ["state", "\(size("stateBytes")), fingerprint \(word("fingerprint"))"],
      ["received", "\(word("packetsIn")) packets, \(size("bytesIn"))"],
      ["sent", "\(word("packetsOut")) packets, \(size("bytesOut"))"],
    ]
    if status.string("zone") != nil { rows.insert(["zone", word("zone")], at: 2) }
    return TextTable.lines(rows, alignLeft: true) + setups(status) + problems(status)
      + majorities(status)
  }

  /// Formats a change or a notice from a ``ChangeFeed``.
  static func change(_ change: JSON) -> String {
    let time = LogTime(millisecondsSince1970: UInt64(change.count("time") ?? 0))
    let kind = change.word("kind")
    var text =
      change.string("note").map { ByteText.formatted(Array($0.utf8)) } ?? change.word("member")
    if change.member("key") != nil { text += "  \(change.word("key"))" }
    if change.member("by") != nil { text += "  by \(change.word("by"))" }
    if kind == "keySet" { text += " = \(value(of: change, limit: 100))" }
    return "\(time)  \(SessionLine.displayName(for: eventName(of: change)).padded(to: 11))  \(text)"
  }

  /// Returns the event name that `grapevine node` uses for a change.
  static func eventName(of change: JSON) -> String {
    let events = [
      "keySet": "set", "keyDeleted": "deleted", "nameConflict": "conflict", "replaced": "restarted",
    ]
    return events[change.word("kind")] ?? change.word("kind")
  }

  private static func value(of key: JSON, limit: Int) -> String {
    let size = key.isTrue("truncated") ? key.count("size") : nil
    return ByteText.formatted(key.valueBytes, limit: limit, totalSize: size)
  }

  private static func omittedKeys(of member: JSON) -> [String] {
    let count = (member.count("keyCount") ?? 0) - member.list("keys").count
    return count > 0 ? ["and \(count) more"] : []
  }

  static func age(_ seconds: Int?) -> String {
    guard let seconds else { return "-" }
    let units = [("d", 86_400), ("h", 3_600), ("min", 60)]
    let (unit, scale) = units.first { seconds >= 2 * $0.1 } ?? ("s", 1)
    return "\(seconds / scale)\(unit)"
  }
}
