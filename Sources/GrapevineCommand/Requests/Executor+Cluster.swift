internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

// Runs the commands that contact other members: `broadcast`, `ask` and `reach`.
extension Executor {
  func deliver(_ payload: [UInt8], on topic: String, timeout: Duration) async throws -> SessionLine
  {
    let audience = Set(node.memberSummaries.filter { $0.isLive && isAddressable($0) }.map(\.id))
    try node.broadcast(topic, payload)
    let isDelivered = await node.waitForDelivery(atMost: timeout)
    try Task.checkCancellation()
    let laggards: [MemberID] = node.laggards(on: topic)
    guard isDelivered, laggards.isEmpty else {
      let names = laggards.map { ByteText.word($0.name) }.sorted()
      let subject = names.isEmpty ? "some members" : names.joined(separator: ", ")
      let time = isDelivered ? "" : " within \(timeout.text)"
      throw CommandError("\(subject) did not acknowledge the message\(time): try grapevine doctor")
    }
    let lost = node.memberSummaries.filter { $0.isDown && audience.contains($0.id) }
    for member in lost {
      output.warn("\(ByteText.word(member.name)) has gone down, and may lack the message")
    }
    let count = audience.count - lost.count
    let text = "\(NumberText.bytes(payload.count)) reached \(count) member\(count == 1 ? "" : "s")"
    let fields: JSON = ["size": payload.count, "count": count]
    return SessionLine("broadcast", topic: topic, text, fields)
  }

  func poll(
    _ payload: [UInt8],
    on topic: String,
    names: [String],
    keys: [String],
    timeout: Duration
  )
    async throws -> CInt
  {
    for name in names { _ = try member(named: name) }
    let recipients: ClusterMessage.Recipients =
      names.isEmpty ? members(having: keys) : .named(names)
    let answers = try await node.ask(topic, payload, to: recipients, timeout: timeout)
    // A script that asks one member gets the exact bytes of the answer.
    let isRaw = names.count == 1 && output.style == .pipe
    for await answer in answers {
      try isRaw ? output.write(answer.payload) : output.print(Self.line(for: answer))
    }
    try Task.checkCancellation()
    // A member without a handler counts as a failure only if `--to` named it, or if nobody
    // answered. The same goes for one that has left, such as the node of another command.
    let isAnswered = answers.unanswered.count < answers.asked.count
    let failures = answers.unanswered.filter {
      ![.noListener, .left].contains($0.reason) || !names.isEmpty || !isAnswered
    }
    var summary = SessionLine(asked: answers, on: topic)
    summary.details = failures.map { "\($0)" }
    if output.style == .json {
      try output.print(summary)
    } else {
      output.diagnose(summary.rendered(isJSON: false))
    }
    return failures.isEmpty && isAnswered ? 0 : 1
  }

  func recover(timeout: Duration) async throws -> SessionLine {
    let names: [String]? = try await withThrowingTaskGroup { [node] group in
      group.addTask { try await node.abandonMissingVoters() as [String]? }
      group.addTask {
        try await Task.sleep(for: timeout)
        return nil
      }
      defer { group.cancelAll() }
      return try await group.next() ?? nil
    }
    guard let names else {
      throw CommandError(
        "the cluster has neither got a lease nor new voters in time: raise --timeout"
      )
    }
    let list = names.map(\.printable).joined(separator: ", ")
    let text = names.isEmpty ? "enough voters answer: nothing has changed" : "gave up \(list)"
    return SessionLine("recovered", text, ["abandoned": names])
  }

  /// Prints whether a member responds by packet, by stream and through relays.
  func reach(_ name: String, timeout: Duration) async throws -> CInt {
    let member = try member(named: name)
    let result = try await node.reachability(of: name, timeout: timeout)
    func text(_ time: Duration?) -> String {
      time.map { "yes, in \($0.milliseconds.fixed(1))ms" } ?? "no answer"
    }
    let relays = result.relays.map { relay in
      [
        "through \(ByteText.word(relay.name))",
        result.reachedBy.contains(relay) ? "yes" : "no answer",
      ]
    }
    let fields = result.id.fields.adding([
      "address": "\(member.address)", "packetMilliseconds": result.packets?.milliseconds,
      "streamMilliseconds": result.stream?.milliseconds, "relays": result.relays.map(\.name),
      "reachedBy": result.reachedBy.map(\.name),
    ])
    var line = SessionLine("reach", "\(ByteText.word(name)) at \(member.address)", fields)
    let rows = [["by packet", text(result.packets)], ["by stream", text(result.stream)]] + relays
    line.details = TextTable.lines(rows, alignLeft: true)
    try output.print(line)
    return result.isFull ? 0 : 1
  }

  /// Returns false for a command's temporary node, which the user never means.
  private func isAddressable(_ member: Member) -> Bool { !member.isSelf || session != nil }

  /// Returns the member called `name`, or throws an error that lists the known names.
  private func member(named name: String) throws -> Member {
    if let member = node.member(named: name), isAddressable(member) { return member }
    let names = node.memberSummaries.filter { isAddressable($0) && !$0.hasLeft }.map(\.name)
    throw CommandError(missing: "member", name, among: names.map(ByteText.word))
  }

  private func members(having keys: [String]) -> ClusterMessage.Recipients {
    let filters = keys.map(MemberFilter.condition).map { ClusterMessage.Recipients.having($0, $1) }
    return .matching { [self] member in
      isAddressable(member) && filters.allSatisfy { $0.includes(member) }
    }
  }

  /// Formats an answer, with the sender's name before each line.
  private static func line(for answer: ClusterMessage) -> SessionLine {
    let newline = UInt8(ascii: "\n")
    let lines = answer.payload.dropLast(answer.payload.last == newline ? 1 : 0)
      .split(separator: newline, omittingEmptySubsequences: false)
      .map { "\(ByteText.word(answer.sender.name)): \(ByteText.formatted(Array($0)))" }
    return SessionLine(
      "answer",
      lines.joined(separator: "\n"),
      SessionLine("answer", answer).fields
    )
  }
}
