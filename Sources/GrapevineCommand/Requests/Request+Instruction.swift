internal import GrapevineCommandLine

// Parses instructions: the lines of standard input, and of a script on the control socket.
extension Request {
  /// The syntax and description of each instruction.
  static let instructionUsages = [
    ("set KEY VALUE", "Sets KEY to VALUE, the rest of the line; \"\" is an empty value."),
    ("delete KEY", "Deletes KEY."),
    ("members", "Lists the members that this node knows."),
    ("show NAME [KEY]", "Shows the keys of a member, or one value in full."),
    ("listen TOPIC", "Prints the messages on TOPIC from now on."),
    ("broadcast TOPIC TEXT", "Sends TEXT, the rest of the line, to all members."),
    ("send NAME TOPIC TEXT", "Sends TEXT to one member, and says if it was taken."),
    ("ask TOPIC TEXT", "Asks all members, and prints their answers."),
    ("answer TOPIC TEXT", "Answers all questions on TOPIC with TEXT from now on."),
    ("metrics", "Shows the counters of this node that aren't zero."),
    ("prometheus", "Shows all metrics in the Prometheus text format."),
    ("leave", "Leaves the cluster and exits; also quit and exit."),
    ("help", "Lists these commands."),
  ]

  private static let names = instructionUsages.map { String($0.0.prefix { $0 != " " }) }

  /// Parses a line; returns nil for a blank line or a comment.
  ///
  /// - Throws: ``UsageError``, which describes the expected syntax.
  init?(instruction line: some Sequence<UInt8>) throws {
    var words = LineWords(line)
    guard !words.isAtComment, let verb = try words.optionalText() else { return nil }
    switch verb {
    case "set":
      let key = try words.requiredText("a key and a value", "set role web")
      guard let value = try words.next(isLast: true) else {
        let pair = key.split(separator: "=", maxSplits: 1).joined(separator: " ")
        let example = pair == key ? "set \(key) something" : "set \(pair)"
        throw UsageError("set takes a key and a value, as in: \(example)")
      }
      self = .set(key: key, value: value)
    case "delete":
      self = .delete(key: try words.requiredText("a key", "delete role"))
    case "show":
      let name = try words.requiredText("a member's name", "show web-1")
      self = .show(name: name, key: words.isAtComment ? nil : try words.optionalText())
    case "listen": self = .listen(topic: try words.requiredText("a topic", "listen news"))
    case "broadcast", "ask", "answer":
      let make = verb == "ask" ? Self.ask : verb == "answer" ? Self.answer : Self.broadcast
      let (expected, example) = ("a topic and a text", "\(verb) news hello")
      self = try make(
        words.requiredText(expected, example),
        words.requiredRemainder(expected, example)
      )
    case "send":
      let (expected, example) = ("a member's name, a topic and a text", "send web-1 news hello")
      let (name, topic) = try (
        words.requiredText(expected, example), words.requiredText(expected, example)
      )
      self = .send(
        name: name,
        topic: topic,
        payload: try words.requiredRemainder(expected, example)
      )
    case "members": self = .members
    case "metrics": self = .metrics
    case "prometheus": self = .prometheus
    case "leave", "quit", "exit": self = .leave
    case "help", "?": self = .help
    default: throw UsageError(unknown: "command", "\(Argument(verb))", among: Self.names)
    }
    if !words.isAtComment, let extra = try words.next() {
      throw UsageError("unexpected “\(ByteText.formatted(extra, limit: 60))” at the end of \(verb)")
    }
  }
}

extension LineWords {
  /// Reads the next word as text, or throws a usage error if it is missing.
  fileprivate mutating func requiredText(_ expected: String, _ example: String) throws -> String {
    guard let text = try optionalText(), !text.isEmpty else {
      throw Self.missingArgument(expected, example)
    }
    return text
  }

  /// Reads the rest of the line, or throws a usage error if nothing is left.
  fileprivate mutating func requiredRemainder(_ expected: String, _ example: String) throws
    -> [UInt8]
  {
    guard let bytes = try next(isLast: true) else { throw Self.missingArgument(expected, example) }
    return bytes
  }

  private static func missingArgument(_ expected: String, _ example: String) -> UsageError {
    UsageError("\(example.prefix { $0 != " " }) takes \(expected), as in: \(example)")
  }

  /// Reads the next word as text; nil at the end of the line.
  fileprivate mutating func optionalText() throws -> String? {
    guard let word = try next() else { return nil }
    guard let text = String(validating: word, as: UTF8.self) else {
      let shown: String = ByteText.formatted(word, limit: 60)
      throw UsageError("\(shown) is not UTF-8: write commands, names and keys in UTF-8")
    }
    return text
  }
}
