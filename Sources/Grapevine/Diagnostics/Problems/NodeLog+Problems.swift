import GrapevineCore
import GrapevineTransport

// Lists problems, and logs their beginnings and ends.
extension NodeLog {
  /// The fields that a problem's cause omits, so that members with the same cause report one text.
  private static let omittedFields: [String] = ["fix", "member", "count", "duration"]

  /// Lists and logs a problem; don't call this under the engine's lock.
  func report(
    _ key: ProblemList.Key,
    _ course: ProblemList.Course,
    _ level: LogLevel,
    _ message: String,
    _ fields: KeyValuePairs<String, String>,
    while condition: ProblemBoard.Condition? = nil
  ) {
    record(key, course, level, message, fields, while: condition)
    wake()
  }

  /// Does the same without waking the sink; repeats are logged at the debug level.
  func record(
    _ key: ProblemList.Key,
    _ course: ProblemList.Course,
    _ level: LogLevel,
    _ message: String,
    _ fields: KeyValuePairs<String, String>,
    while condition: ProblemBoard.Condition? = nil
  ) {
    let details = fields.filter { !Self.omittedFields.contains($0.key) && $0.value != key.subject }
      .map { "\($0.key): \($0.value.shortened(to: MemberReport.textLimit))" }
    let cause = details.isEmpty ? message : "\(message) (\(details.joined(separator: ", ")))"
    // The usual cures of these kinds also name the command's options.
    let fix = [.address, .mtu].contains(key.kind) ? nil : fields.first { $0.key == "fix" }?.value
    let problem = Problem(key.kind, key.subject, cause: cause, cure: fix)
    let isDue = problems.record(problem, variant: key.variant, course, while: condition)
    append(isDue ? level : .debug, message, fields)
  }

  /// Reports that no seed answers, until the node has a peer.
  func reportAlone(_ failures: [AddressFailure], logs: Bool = true) {
    recordAlone(addresses: failures.map(\.description), logs: logs)
    wake()
  }

  private func recordAlone(addresses: [String], logs: Bool = true) {
    record(
      .init(.alone),
      .lasting,
      logs ? .warning : .debug,
      "no other node answers: this node is alone and keeps trying",
      ["addresses": addresses.joined(separator: "; ")]
    ) { engine, _ in engine.isAlone }
  }

  /// Lists and logs a host whose packet or stream was refused, without waking the sink.
  func recordRefusal(_ kind: RefusedInput, _ reason: String, from host: String, count: Int) {
    // Another cluster goes on sending packets to an address that one of its members once had.
    // But a node without peers on other hosts may be refusing its own cluster.
    let faults: [SealFault] = [.replayed, .senderMismatch, .malformed]
    let isIncident =
      kind == .stream || faults.contains { $0.rawValue == reason }
      || !problems.hasDistantPeer.withLock { $0 }
    let problem =
      switch reason {
      case "otherHost":
        Problem(
          .refused,
          host,
          cause: Problem.otherHostCause,
          cure: "if the host belongs here, \(JoinFailure.ownHostCure)"
        )
      case "wrongLabel": Problem(.label, host, cause: "the host is refused: it has another label")
      case SealFault.badTag.rawValue:
        Problem(
          .label,
          host,
          cause: "the host is refused: it has another label, or its packets are altered"
        )
      case SealFault.unknownKey.rawValue:
        Problem(.refused, host, cause: "the host is refused: it encrypts with an unknown key")
      case SealFault.plain.rawValue:
        Problem(.refused, host, cause: "the host is refused: it doesn't encrypt")
      case "sealed":
        Problem(.refused, host, cause: "the host is refused: it encrypts, and others have no key")
      default:
        Problem(
          .refused,
          host,
          cause: "some of the host's traffic is refused as \(reason)",
          cure: "look for another program there, or a network that copies or alters packets"
        )
      }
    guard problems.record(problem, variant: reason, isIncident ? .repeated : .prolonging) else {
      return
    }
    append(
      .warning,
      "refused a \(kind)",
      ["reason": reason, "count": "\(count)", "sender": host, "fix": problem.cure]
    )
  }

  /// Brings the list up to date with the engine; call this under the engine's lock.
  ///
  /// Returns whether the sink may have new records.
  func review(_ engine: inout Engine, now: Instant) -> Bool {
    let (strangers, suspected) = (engine.takeStrangers(), engine.suspectedProblems)
    if !strangers.isEmpty || !problems.isEmpty {
      problems.hasDistantPeer.withLock { $0 = engine.hasDistantPeer }
    }
    for stranger in strangers {
      recordRefusal(
        stranger.isDial ? .stream : .packet,
        "\(stranger.reason)",
        from: stranger.host.address,
        count: engine.metrics.drops[stranger.reason]
      )
    }
    for problem in suspected where problems.record(problem, .settled) {
      let fields: KeyValuePairs = ["member": problem.subject, "fix": problem.cure]
      switch problem.kind {
      case .loss: append(.warning, "many packets are lost", fields)
      case .tcp: append(.warning, "streams do not get through, packets do", fields)
      case .down: append(.warning, "a seed is missing", fields)
      case .restarts: append(.warning, "a member keeps crashing", fields)
      default: append(.warning, "a member's zone is missing or misspelled", fields)
      }
    }
    let isNewlyAlone = engine.hasLostItsCluster && !problems.current.contains { $0.kind == .alone }
    if isNewlyAlone { recordAlone(addresses: engine.seedEndpoints.map(\.description)) }
    let ended = problems.review(&engine, suspected: suspected, now: now)
    for problem in ended {
      append(
        .info,
        "a problem has ended",
        [
          "kind": "\(problem.kind)", "subject": problem.subject,
          "duration": problem.duration.readable,
        ]
      )
    }
    return !strangers.isEmpty || !suspected.isEmpty || isNewlyAlone || !ended.isEmpty
  }
}
