internal import GrapevineCommandLine

/// A command that asks a running node through its status page.
struct Query: Sendable {
  let kind: Kind
  let client: PageClient
  /// The member and the key of `get`.
  let operands: [String]
  let isJSON: Bool

  /// Reads the arguments behind the command's name.
  ///
  /// - Throws: ``UsageError``, which names the argument and says what would be right.
  init(_ kind: Kind, arguments: [Argument]) throws {
    var (options, words) = (Options(), [Argument]())
    let front = Array(arguments.prefix { $0 != "--" })
    let command = (kind.rawValue, "grapevine --help")
    let given = try Option.read(front, by: Options.table, of: command) { words.append($0) }
    for (option, value) in given { try option.apply(value, to: &options) }
    words += arguments.dropFirst(front.count + 1)
    let texts = try words.map { word in
      guard let text = try? word.text() else { throw UsageError("“\(word)” is not valid UTF-8") }
      return text
    }
    guard (kind == .get ? 2...3 : 1...1).contains(texts.count) else {
      let example = "grapevine \(kind) :7000\(kind == .get ? " web-1 role" : "")"
      throw UsageError("the command is \(kind.usage), as in: \(example)")
    }
    self.kind = kind
    client = try PageClient(texts[0], timeout: options.timeout)
    operands = Array(texts.dropFirst())
    isJSON = options.isJSON
  }
}

extension Query {
  enum Kind: String, CaseIterable {
    case members, watch, get, status

    var usage: String { "\(self) HOST:PORT\(self == .get ? " MEMBER [KEY]" : "")" }

    var summary: String {
      switch self {
      case .members: "Lists the members that the node knows."
      case .watch: "Prints changes until Ctrl-C. If the node goes away, says so and waits for it."
      case .get:
        "Shows a member's keys, or one value. A pipe or file gets the value's exact bytes."
      case .status: "Shows the node's own state and counters."
      }
    }
  }

  struct Options: OptionTarget {
    var isJSON = false
    var timeout: Duration = .seconds(5)

    static let table = [
      Option<Self>("--json", "Prints one JSON object per line instead of text.").sets(\.isJSON),
      Option<Self>("--timeout TIME", "How long to wait for each answer.")
        .duration(\.timeout, "10ms..60min", "500ms or 10s"),
    ]
  }

  /// Asks, and writes the answer.
  func run(to output: QueryOutput) throws {
    func show(_ answer: JSON, as lines: (JSON) -> [String]) throws {
      try output.write(lines: isJSON ? [answer.printableLine] : lines(answer))
    }
    switch kind {
    case .members: try show(client.get("/members", having: "members"), as: AnswerText.members)
    case .status: try show(client.get("/status", having: "fingerprint"), as: AnswerText.status)
    case .get where operands.count == 1: try show(member(), as: AnswerText.member)
    case .get:
      guard let key = try member().list("keys").first else { throw client.notGrapevine }
      guard isJSON || output.isTerminal else { return try output.write(key.valueBytes) }
      try show(key) { [ByteText.shown($0.valueBytes)] }
    case .watch:
      var feed = ChangeFeed(client: client)
      while true {
        for change in try feed.next() { try show(change) { [AnswerText.change($0)] } }
        try output.pause()
      }
    }
  }

  private func member() throws -> JSON {
    let fields = zip(["name", "key"], operands).map { "\($0)=\(PageClient.encoded($1))" }
    let path = "/members/?\(fields.joined(separator: "&"))"
    if let member = try client.find(path, having: "keys") { return member }
    let name = operands[0]
    if operands.count == 2, let member = try client.find("/members/?\(fields[0])", having: "keys") {
      let keys = member.list("keys").map { $0.word("key") }
      throw Self.lack("\(ByteText.word(name)) has", "key", operands[1], among: keys)
    }
    let members = try client.get("/members", having: "members").list("members")
    throw Self.lack("there is", "member", name, among: members.map { $0.word("name") })
  }

  private static func lack(
    _ subject: String,
    _ kind: String,
    _ word: String,
    among names: [String]
  ) -> CommandError {
    let list = names.prefix(10).joined(separator: ", ") + (names.count > 10 ? ", …" : "")
    let advice = names.isEmpty ? "it has no \(kind)s" : "the \(kind)s are \(list)"
    let hint = Suggestion.hint(word, among: names)
    return CommandError("\(subject) no \(kind) “\(Argument(word))”\(hint): \(advice)")
  }
}
