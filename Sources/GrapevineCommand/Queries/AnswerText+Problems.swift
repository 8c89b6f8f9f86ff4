internal import GrapevineCommandLine
internal import GrapevineCore

// Formats problems, and the members' releases and encryption keys.
extension AnswerText {
  private static let nameLimit: Int = 8

  static func diagnosis(_ answer: JSON) -> [String] {
    let problems = answer.list("problems")
    let lines = problems.map { problem in
      let witnesses = names(problem.list("reportedBy"))
      let source = witnesses.isEmpty ? "" : " (seen by \(witnesses))"
      let subject = problem.string("name")?.isEmpty == false ? "\(title(of: problem)): " : ""
      return "\(names(problem.list("members"))): \(subject)\(problem.text("problem"))\(source); "
        + problem.text("fix")
    }
    let omitted = answer.count("omittedCount") ?? 0
    var summary = problems.count == 1 ? "1 problem" : "\(problems.count) problems"
    if omitted > 0 { summary += ", and \(omitted) more in the members' status" }
    let (unanswered, missing) = (names(answer.list("unanswered")), names(answer.list("missing")))
    // Those members may have been replaced, or be cut off.
    if problems.isEmpty { summary = missing.isEmpty ? "all is well" : "no problem found" }
    return lines + [
      "\(summary); \(answer.word("answerCount")) of "
        + "\(answer.word("memberCount")) members answered"
        + (unanswered.isEmpty ? "" : ", but not \(unanswered)")
        + (missing.isEmpty ? "" : "; fell silent earlier: \(missing)")
    ]
  }

  /// Returns a paragraph on a node's problems; those of locks have one with the current votes.
  static func problems(_ status: JSON) -> [String] {
    let ofLocks: [Problem.Kind] = [.minority, .majority, .voters, .spread]
    let lines = status.list("problems")
      .filter { !ofLocks.contains(Problem.Kind(rawValue: $0.word("kind"))) }
      .map { problem in
        let parts = ["problem", "fix"].map(problem.text).filter { !$0.isEmpty }
        return "\(title(of: problem)): WARNING: \(parts.joined(separator: "; "))"
      }
    return lines.isEmpty ? [] : [""] + lines
  }

  /// Returns a table with one row for all members that have the same release, mode and keys.
  static func setups(_ status: JSON) -> [String] {
    let rows = status.list("setups").map {
      [$0.word("release"), encryption(of: $0), names($0.list("members"), of: $0.count("count"))]
    }
    let table = TextTable.lines([["RELEASE", "ENCRYPTION", "MEMBERS"]] + rows, alignLeft: true)
    return rows.isEmpty ? [] : [""] + table
  }

  /// Returns the mode and the key IDs as one word, such as `require:1a2b3c4d,5e6f7a8b`.
  static func encryption(of member: JSON) -> String {
    guard member.string("encryption") != nil else { return "off" }
    return "\(member.word("encryption")):\(words(member.list("keyIDs")).joined(separator: ","))"
  }

  private static func title(of problem: JSON) -> String {
    problem.word("kind") + (problem.string("name") == "" ? "" : " \(problem.word("name"))")
  }

  private static func names(_ list: [JSON], of count: Int? = nil) -> String {
    let shown = words(list).sorted { $0.naturallyPrecedes($1) }.prefix(nameLimit)
    let rest = (count ?? list.count) - shown.count
    return shown.joined(separator: ", ") + (rest > 0 ? " and \(rest) more" : "")
  }

  private static func words(_ list: [JSON]) -> [String] {
    list.map { (["word": $0] as JSON).word("word") }
  }
}

extension JSON {
  fileprivate func text(_ name: String) -> String { (string(name) ?? "").printable }
}
