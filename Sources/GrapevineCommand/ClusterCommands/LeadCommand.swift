internal import Glibc
internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineTransport

/// `grapevine lead`: runs a command whenever this node leads an election.
struct LeadCommand: Sendable {
  private let options: CommandOptions
  private let election: String
  private let command: ChildCommand
  private let log: ElectionLog

  /// How long after SIGKILL a job that still runs is reported.
  private static let killGrace: Duration = .seconds(2)
  /// The lock stays until the job has ended, even if the job can't be killed.
  private static let drain: Duration = .seconds(10 * 365 * 86_400)

  init(_ options: CommandOptions) throws {
    guard options.operands.count == 1, !options.trailing.isEmpty, options.operands[0] != "" else {
      throw Subcommand.lead.usageError
    }
    self.options = options
    election = try options.operands[0].operandText()
    var command = ChildCommand(commandLine: options.trailing, stopTimeout: options.stopTimeout)
    command.inheritedFiles = ChildCommand.openFiles()
    self.command = command
    log = ElectionLog(election: election, isJSON: options.isJSON)
  }

  func run() throws -> CInt {
    guard command.checkExecutable() else { return ChildCommand.notFoundStatus }
    if access("/proc/self", F_OK) != 0 {
      log.warn(about: "/proc is not mounted: the command's daemons can't be stopped", [:])
    }
    // Ignore Ctrl-Z: it would stop only this process, and the command would keep running without
    // the lock.
    for number in [SIGTSTP, SIGTTIN, SIGTTOU] { signal(number, SIG_IGN) }
    return try CommandSession.run(options, logSink: log, job: command, isCandidate: true, campaign)
  }

  private func campaign(_ session: CommandSession) async throws -> CInt {
    let (node, count) = (session.node, options.minimumMemberCount)
    if node.liveMemberCount < count {
      log.report("waiting", "waiting for \(count) members", ["count": count])
      for await peers in node.peerLists where peers.count >= count { break }
    }
    let currentLock = Locked<OwnershipLock?>(nil)
    let announcer = Task {
      await announceLeaders(session) { currentLock.withLock { $0 }?.isHeld == true }
    }
    defer { announcer.cancel() }
    let status = Locked<CInt?>(nil)
    do {
      try await node.lead(election, majorityOf: options.majoritySize, drain: Self.drain) { lock in
        currentLock.withLock { $0 = lock }
        status.withLock { $0 = nil }
        let code = try await runCommand(under: lock, session)
        status.withLock { $0 = code }
      }
    } catch {
      try session.checkNameConflict()
      guard error is CancellationError else { throw error }
    }
    guard let code = status.withLock({ $0 }) else { throw CancellationError() }
    return code
  }

  /// Returns the exit status, or nil if the command lost the lock and must run again.
  private func runCommand(under lock: OwnershipLock, _ session: CommandSession) async throws
    -> CInt?
  {
    var command = command
    command.variables = [
      "GRAPEVINE_EPOCH": "\(lock.epoch)", "GRAPEVINE_ELECTION": election,
      "GRAPEVINE_NODE": session.node.name,
    ]
    // Encode the epoch as a string, because JavaScript and jq round numbers this large.
    let fields = session.node.id.fields.adding(["epoch": "\(lock.epoch)"])
    log.report("leading", "leading with epoch \(lock.epoch)", fields)
    try lock.check()
    if options.majoritySize != nil || options.node.minorityWait == nil
      || options.node.stopsInMinority
    {
      command.lease = try ChildCommand.Lease(of: lock, stopPeriod: options.node.interval)
    }
    let health = CommandHealth(
      "job",
      election,
      cure: "end the job's processes, or restart the host",
      on: session.node
    )
    defer { withExtendedLifetime(health) {} }
    let alarm = Locked<Task<Void, any Error>?>(nil)
    defer { alarm.withLock { $0 }?.cancel() }
    let outcome = try await withTaskCancellationHandler { [command] in
      try await command.run()
    } onCancel: {
      log.report("stopping", "stopping the command", fields)
      alarm.withLock { $0 = Task { try await reportSurvivors(fields, health) } }
    }
    if let warning = outcome.warning { log.warn(about: warning, fields) }
    let (status, isHeld) = (outcome.status, lock.isHeld)
    let isLost = outcome.hasLostLease || !isHeld
    if isLost, isHeld {
      lock.renew()
      let reason = LogRecord.Field(name: "reason", value: "a renewal of the lease came too late")
      let fields = [LogRecord.Field(name: "election", value: election), reason]
      log.log(
        LogRecord(
          level: .warning,
          node: session.node.name,
          message: "lost the leadership",
          fields: fields
        )
      )
    }
    let cause = isLost ? "the lock was lost; " : ""
    let text = "\(cause)the command ended with status \(status)"
    log.report(isLost ? "lost" : "ended", text, fields.adding(["status": Int(status)]))
    return isLost ? nil : status
  }

  private func reportSurvivors(_ fields: JSON, _ health: CommandHealth) async throws {
    try await Task.sleep(for: options.stopTimeout + Self.killGrace)
    let message = "the command can't be killed: this host blocks the election until it has ended"
    health.show(message)
    log.warn(about: message, fields)
  }

  private func announceLeaders(_ session: CommandSession, isLeading: () -> Bool) async {
    log.report(
      "standing",
      "standing as \(ByteText.word(session.node.name))",
      session.node.id.fields
    )
    for await case let leader? in session.node.leaders(of: election) where !leader.isSelf {
      // Ignore other leaders while this node leads. A previous leader that reappears can advertise
      // the lock for a short time.
      guard !isLeading() else { continue }
      log.report("following", "\(ByteText.word(leader.name)) leads", leader.id.fields)
    }
  }
}
