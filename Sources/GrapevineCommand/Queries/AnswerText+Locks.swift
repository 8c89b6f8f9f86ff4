internal import GrapevineCommandLine
internal import GrapevineCore

// Formats the output of `grapevine locks` and `grapevine topics`.
extension AnswerText {
  /// The maximum number of keys listed per ring, unless `--ring` is given.
  private static let keyLimit = 20

  static func locks(_ answer: JSON, listsAll: Bool) -> [String] {
    let (rings, now) = (answer.list("rings"), answer.count("time") ?? 0)
    let elections = rings.filter { $0.string("election") != nil }
    let blocks =
      (elections.isEmpty ? [] : [self.elections(elections, now)])
      + rings.filter { $0.string("election") == nil }.map { ring($0, now, listsAll: listsAll) }
    let lines = Array(blocks.joined(separator: [""]))
    return (lines.isEmpty ? ["no lock rings and no elections"] : lines) + majorities(answer)
  }

  /// Returns a paragraph on the node's majorities, and on its connectivity if that is poor.
  static func majorities(_ answer: JSON) -> [String] {
    var lines: [String] = []
    if answer.string("connectivity") == "minority" {
      lines.append("IN A MINORITY: most members don't answer")
    } else if answer.string("connectivity") == "searching" {
      lines.append("SEARCHING: this node still looks for its cluster")
    }
    for majority in answer.list("majorities") {
      let word = majority.word
      // Default locks are worth a line only without a lease.
      guard majority.count("majorityOf") != nil || word("state") != "reached" else { continue }
      let size = majority.count("majorityOf") ?? majority.count("voters") ?? 0
      let name =
        majority.string("election") == nil ? "ring \(word("ring"))" : "election \(word("election"))"
      let states = ["reached": "has a majority", "starting": "waiting for its first majority"]
      let votes =
        size == 0 ? "no voters yet" : "\(word("votes")) of \(size) votes, \(word("needed")) needed"
      lines.append("\(name): \(states[word("state")] ?? "NO MAJORITY") (\(votes))")
      for mistake in majority.list("mistakes") + majority.list("warnings") {
        let text = ["reason", "fix"].compactMap(mistake.string).joined(separator: "; ")
        lines.append("\(name): WARNING: \(text.printable)")
      }
    }
    return lines.isEmpty ? [] : [""] + lines
  }

  private static func elections(_ rings: [JSON], _ now: Int) -> [String] {
    let rows = sorted(rings, by: "election").map { ring -> [String] in
      let keys = ring.list("keys")
      let key = keys.first { $0.string("key") != nil } ?? .null
      let candidates = sorted(ring.list("members"), by: "name").map { $0.word("name") }
      return [
        ring.word("election"), holder(of: key), since(key, now), candidates.joined(separator: ", "),
      ]
    }
    return TextTable.lines([["ELECTION", "LEADER", "SINCE", "CANDIDATES"]] + rows, alignLeft: true)
  }

  private static func ring(_ ring: JSON, _ now: Int, listsAll: Bool) -> [String] {
    let keys = sorted(ring.list("keys"), by: "key")
    let counts = ["held", "moving", "unheld"].map { state in
      "\(keys.count { $0.string("state") == state }) \(state)"
    }
    let members = sorted(ring.list("members"), by: "name").map { member in
      let count = member.word("lockCount") + (member.isTrue("listsAll") ? "" : " or more")
      return [member.word("name"), member.word("state"), count]
    }
    let notHeld = keys.filter { $0.string("state") != "held" }
    let shown = listsAll || keys.count <= keyLimit ? keys : Array(notHeld.prefix(keyLimit))
    let rows = shown.map {
      [name(of: $0, "key"), $0.word("state"), holder(of: $0), since($0, now)]
    }
    var lines = ["ring \(name(of: ring, "name")): \(counts.joined(separator: ", "))"]
    lines += TextTable.lines([["MEMBER", "STATE", "KEYS"]] + members, alignLeft: true)
    if !rows.isEmpty {
      lines += TextTable.lines([["KEY", "STATE", "HOLDER", "SINCE"]] + rows, alignLeft: true)
    }
    if shown.count < keys.count {
      let word = ring.word(ring.string("name") == nil ? "id" : "name")
      lines.append("--ring \(word) lists all \(keys.count) keys")
    }
    if !ring.isTrue("isMember"), !rows.isEmpty {
      lines.append("This node isn't in the ring: ask a member for the names of the keys.")
    }
    return lines
  }

  /// Returns the name of a key or ring, or its hash if the name is unknown.
  private static func name(of object: JSON, _ field: String) -> String {
    object.string(field) == nil ? "#\(object.word("id"))" : object.word(field)
  }

  private static func holder(of key: JSON) -> String {
    key.word("holder") + (key.string("next") == nil ? "" : " -> \(key.word("next"))")
  }

  private static func since(_ key: JSON, _ now: Int) -> String {
    key.count("since").map { "\(age(max(0, now - $0) / 1_000)) ago" } ?? "-"
  }

  static func topics(_ answer: JSON) -> [String] {
    let rows = sorted(answer.list("topics"), by: "topic").map { topic -> [String] in
      let handled = [
        topic.count("listeners") ?? 0 > 0 ? "messages" : nil,
        topic.isTrue("answers") ? "questions" : nil,
      ]
      .compactMap(\.self)
      let receivers = handled.isEmpty ? "-" : handled.joined(separator: ", ")
      return [
        topic.string("topic") == nil ? "(other topics)" : topic.word("topic"), receivers,
      ]
        + ["sent", "sentPerSecond", "received", "receivedPerSecond", "queued", "missed", "unheard"]
        .map(topic.word)
    }
    let header = [
      "TOPIC", "HANDLES", "SENT", "SENT/S", "RECEIVED", "RECEIVED/S", "QUEUED", "MISSED",
      "UNHEARD",
    ]
    return rows.isEmpty ? ["no topics"] : TextTable.lines([header] + rows)
  }
}
