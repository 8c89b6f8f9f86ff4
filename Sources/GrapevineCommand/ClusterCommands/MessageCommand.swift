internal import Glibc
internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

/// `grapevine broadcast` and `grapevine ask`: sends one message and reports the result.
struct MessageCommand: Sendable {
  private let topic: String
  private let payload: [UInt8]

  init(_ options: CommandOptions, of command: Subcommand) throws {
    let words = options.operands + options.trailing
    guard 1...2 ~= words.count else { throw command.usageError }
    topic = try words[0].operandText()
    do { try MessageRefusal.check(topic: topic) } catch { throw UsageError("\(error)") }
    guard options.recipients.isEmpty || options.keys.isEmpty else {
      throw UsageError("--to and --key both choose who is asked: leave out one of them")
    }
    payload = try options.payload()
    // This is no error, because scripts and ssh pass on an input that isn't meant for this command.
    if words.count == 1, Self.hasRedirectedInput {
      QueryOutput.standard.warn(
        "the message is empty: put - after the topic to read standard input"
      )
    }
  }

  var operands: [Argument] { [Argument(topic), Argument(bytes: payload)] }

  private static var hasRedirectedInput: Bool {
    var info = stat()
    return fstat(STDIN_FILENO, &info) == 0 && (info.st_mode & S_IFMT == S_IFIFO || info.st_size > 0)
  }

  func broadcast(_ session: CommandSession) async throws -> CInt {
    let (node, timeout) = (session.node, session.options.timeout)
    let audience = Set(node.memberSummaries.filter { $0.isLive && session.includes($0) }.map(\.id))
    try node.broadcast(topic, payload)
    let isDelivered = await node.waitForDelivery(atMost: timeout)
    try Task.checkCancellation()
    let laggards: [MemberID] = node.laggards(on: topic).map(\.id)
    guard isDelivered, laggards.isEmpty else {
      let names = laggards.map { ByteText.word($0.name) }.sorted()
      let subject = names.isEmpty ? "some members" : names.joined(separator: ", ")
      let time = isDelivered ? "" : " within \(timeout.text)"
      throw CommandError("\(subject) did not acknowledge the message\(time): try grapevine doctor")
    }
    let lost = node.memberSummaries.filter { $0.isDown && audience.contains($0.id) }
    for name in lost.map({ ByteText.word($0.name) }) {
      session.diagnose(
        Diagnostics.warningPrefix + "\(name) has gone down, and may lack the message\n"
      )
    }
    let count = audience.count - lost.count
    let text = "\(NumberText.bytes(payload.count)) reached \(count) member\(count == 1 ? "" : "s")"
    let fields: JSON = ["size": payload.count, "count": count]
    try session.print(SessionLine("broadcast", topic: topic, text, fields))
    return 0
  }

  func ask(_ session: CommandSession) async throws -> CInt {
    let options = session.options
    for name in options.recipients { _ = try session.member(named: name) }
    let answers = try await session.node.ask(
      topic,
      payload,
      to: Self.recipients(session),
      timeout: options.timeout
    )
    for await answer in answers { try print(answer, session) }
    try Task.checkCancellation()
    // A member without a handler counts as a failure only if `--to` named it, or if nobody
    // answered. The same goes for one that has left, such as the node of another command.
    let isAnswered = answers.unanswered.count < answers.asked.count
    let failures = answers.unanswered.filter {
      ![.noListener, .left].contains($0.reason) || !options.recipients.isEmpty || !isAnswered
    }
    var summary = SessionLine(asked: answers, on: topic)
    summary.details = failures.map { "\($0)" }
    if options.isJSON {
      try session.print(summary)
    } else {
      session.diagnose(summary.rendered(isJSON: false))
    }
    return failures.isEmpty && isAnswered ? 0 : 1
  }

  private static func recipients(_ session: CommandSession) -> ClusterMessage.Recipients {
    let options = session.options
    guard options.recipients.isEmpty else { return .named(options.recipients) }
    let filters = options.keys.map(MemberFilter.condition).map {
      ClusterMessage.Recipients.having($0, $1)
    }
    return .matching { member in
      session.includes(member) && filters.allSatisfy { $0.includes(member) }
    }
  }

  /// Prints an answer, with the sender's name before each line.
  ///
  /// Prints the raw bytes instead if `--to` names exactly one member, the output is not a terminal,
  /// and `--json` is not set.
  private func print(_ answer: ClusterMessage, _ session: CommandSession) throws {
    guard session.options.isJSON || session.options.recipients.count != 1 || session.isTerminal
    else {
      return try session.write(answer.payload)
    }
    let newline = UInt8(ascii: "\n")
    let lines = answer.payload.dropLast(answer.payload.last == newline ? 1 : 0)
      .split(separator: newline, omittingEmptySubsequences: false)
      .map { "\(ByteText.word(answer.sender.name)): \(ByteText.formatted(Array($0)))" }
    let fields = SessionLine("answer", answer).fields
    try session.print(SessionLine("answer", lines.joined(separator: "\n"), fields))
  }
}
