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
    let isPiped = options.operands.dropFirst().first == "-"
    payload = isPiped ? try Self.readInput() : words.dropFirst().first?.bytes ?? []
  }

  private static func readInput() throws -> [UInt8] {
    let limit = ClusterMessage.payloadSizeLimit
    let bytes = try StandardInput.readToEnd(atMost: limit + 1)
    guard bytes.count <= limit else {
      throw CommandError("the input is too long: a message has \(limit) bytes at most")
    }
    return bytes
  }

  func broadcast(_ session: CommandSession) async throws -> CInt {
    let (node, timeout) = (session.node, session.options.timeout)
    let count = node.liveMemberCount - 1
    try node.broadcast(topic, payload)
    let isDelivered = await node.waitForDelivery(atMost: timeout)
    try Task.checkCancellation()
    guard isDelivered else {
      throw CommandError("some members did not acknowledge the message within \(timeout.text)")
    }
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
      to: Self.recipients(options),
      timeout: options.timeout
    )
    for await answer in answers { try print(answer, session) }
    try Task.checkCancellation()
    // A member without a handler counts as a failure only if `--to` named it, or if nobody
    // answered.
    let isAnswered = answers.unanswered.count < answers.asked.count
    let failures = answers.unanswered.filter {
      $0.reason != .noListener || !options.recipients.isEmpty || !isAnswered
    }
    var summary = SessionLine(asked: answers, on: topic)
    summary.details = failures.map { "\($0)" }
    if options.isJSON {
      try session.print(summary)
    } else {
      StandardError.write(session.rendered(summary))
    }
    return failures.isEmpty && isAnswered ? 0 : 1
  }

  private static func recipients(_ options: CommandOptions) -> ClusterMessage.Recipients {
    guard options.recipients.isEmpty else { return .named(options.recipients) }
    let filters = options.keys.map(MemberFilter.condition).map {
      ClusterMessage.Recipients.having($0, $1)
    }
    return .matching { member in !member.isSelf && filters.allSatisfy { $0.includes(member) } }
  }

  /// Prints an answer, with the sender's name before each line.
  ///
  /// Prints the raw bytes instead if `--to` names exactly one member, the output is not a terminal,
  /// and `--json` is not set.
  private func print(_ answer: ClusterMessage, _ session: CommandSession) throws {
    let output = QueryOutput.standard
    guard session.options.isJSON || session.options.recipients.count != 1 || output.isTerminal
    else {
      return try output.write(answer.payload)
    }
    let newline = UInt8(ascii: "\n")
    let lines = answer.payload.dropLast(answer.payload.last == newline ? 1 : 0)
      .split(separator: newline, omittingEmptySubsequences: false)
      .map { "\(ByteText.word(answer.sender.name)): \(ByteText.formatted(Array($0)))" }
    let fields = SessionLine("answer", answer).fields
    try session.print(SessionLine("answer", lines.joined(separator: "\n"), fields))
  }
}
