internal import GrapevineTrials
internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineSimulation

/// Runs `eval simulate`: randomized simulations in which a seed determines everything.
enum Simulate {
  /// Any set of this many seeds is expected to cover every rare path.
  static let coverageSeedCount = 200

  /// Runs the simulations that the options specify.
  ///
  /// - Returns: The exit status: 0 on success, 1 if a run did not converge, 3 if an invariant was
  ///   violated, and 4 if a rare path was never taken.
  static func run(_ options: Options) throws -> CInt {
    try validate(options)
    let options = withFirstSeed(options)
    guard !options.listsFaults else {
      StandardOutput.write(lines: mutationListLines)
      return 0
    }
    try enableMutation(options)
    TrapReport.install()
    let file = try Evaluation.openJSONFile(options)
    let begin = (MachineClock.now, MachineClock.processorTime)
    StandardOutput.write(lines: heading(options) + [""])
    let progress = Progress()
    // A long campaign reports each failure immediately.
    let isLong = options.keepsGoing && options.givenSeeds != nil
    let campaign = Campaign(options, swarms: Campaign.swarm) { seed, failure in
      if isLong { StandardError.write("failed: \(hex(seed)): \(failure)\n") }
    }
    let tally = try campaign.run(progress)
    progress.finish()
    if options.printsTrace { StandardOutput.write("\n") }
    let wall = MachineClock.now.duration(since: begin.0).seconds
    let time = (wall, MachineClock.processorTime.duration(since: begin.1).seconds)
    StandardOutput.write(lines: lines(tally, options, time))
    try file?.write(json(tally, options).text + "\n")
    return exitStatus(tally, options)
  }

  /// Rejects `--fault` in a build that doesn't support mutations.
  static func validate(_ options: Options) throws {
    guard let fault = options.mutation, !supportsMutations else { return }
    throw UsageError(
      "--fault \(fault.rawValue) needs a build in which faults can be injected: "
        + command(withMutations: true)
    )
  }

  /// Returns the options with a random first seed if `--seeds` was given without `--seed`.
  static func withFirstSeed(_ given: Options) -> Options {
    guard given.givenSeeds != nil, given.givenSeed == nil else { return given }
    return given.with { $0.givenSeed = UInt64(UInt32.random(in: 0 ... .max)) }
  }

  /// Returns the exit status for a finished campaign.
  static func exitStatus(_ tally: Tally, _ options: Options) -> CInt {
    switch tally.firstFailure?.failure.kind {
    case .brokenInvariant: 3
    case .noConvergence: 1
    case nil: missesPaths(tally, options) ? 4 : 0
    }
  }

  /// Returns whether the campaign should have covered every rare path but didn't.
  static func missesPaths(_ tally: Tally, _ options: Options) -> Bool {
    let isNarrowed =
      options.givenNodes != nil || options.givenDuration != nil || options.mutation != nil
    return !isNarrowed && tally.seedCount >= coverageSeedCount && !tally.neverHit.isEmpty
  }
}

// MARK: Replay commands
extension Simulate {
  static func hex(_ seed: UInt64) -> String { "0x" + String(seed, radix: 16) }

  /// Returns the shell command that runs this program, with or without mutation support.
  static func command(withMutations: Bool) -> String {
    withMutations
      ? "swift run -c release --traits PlantedFaults --scratch-path .build-faults eval"
      : "swift run -c release eval"
  }

  /// Returns the command that replays one seed with the same options.
  static func replayCommand(_ seed: UInt64, _ options: Options) -> String {
    var words = [command(withMutations: options.mutation != nil), "simulate"]
    words += ["--seed", hex(seed)]
    if let nodes = options.givenNodes { words += ["--nodes", "\(nodes)"] }
    if let duration = options.givenDuration { words += ["--duration", duration.text] }
    if let fault = options.mutation { words += ["--fault", fault.rawValue] }
    return words.joined(separator: " ")
  }

  /// Returns the message to print if a seed traps.
  static func trapMessage(_ seed: UInt64, _ options: Options) -> String {
    "\nfailed: seed \(hex(seed)) trapped; to replay it:\n  \(replayCommand(seed, options))\n"
  }
}

// MARK: Mutations
extension Simulate {
  #if PlantedFaults
    static let supportsMutations = true
  #else
    static let supportsMutations = false
  #endif

  /// Enables the mutation that `--fault` names, if any.
  static func enableMutation(_ options: Options) throws {
    try validate(options)
    #if PlantedFaults
      Mutation.current = options.mutation
    #endif
  }

  private static var mutationListLines: [String] {
    let rows =
      [["fault", "what goes wrong"]] + Mutation.allCases.map { [$0.rawValue, $0.reason] }
    let hint = supportsMutations ? [] : ["", "to inject one, use a build with faults:"]
    let program = command(withMutations: true)
    let command =
      supportsMutations
      ? []
      : [
        "  \(program) simulate --fault …", "  \(program) simulate-locks --fault lock-…",
        "  \(program) simulate-locks --majority --fault majority-…",
        "  \(program) simulate-messages --fault message-…",
        "  \(program) simulate-maps --fault map-…",
        "  \(program) survey-services --fault service-…",
      ]
    return TextTable.lines(rows, alignLeft: true) + hint + command
  }
}
