internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineSimulation

/// Runs `eval simulate`: randomized simulations in which a seed determines everything.
enum Simulate {
  /// The number of seeds that is expected to cover every rare path, whichever seeds they are.
  static let smokeCount = 200

  /// Runs the simulations that the options specify.
  ///
  /// - Returns: The exit status: 0 on success, 1 if a run did not converge, 3 if an invariant was
  ///   violated, and 4 if a rare path was never taken.
  static func run(_ options: Options) throws -> CInt {
    try check(options)
    let options = withFirstSeed(options)
    guard !options.listsFaults else {
      StandardOutput.write(lines: faultLines)
      return 0
    }
    try injectFault(options)
    TrapReport.install()
    let file = try Evaluation.jsonFile(options)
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
    if options.traces { StandardOutput.write("\n") }
    let wall = MachineClock.now.passed(since: begin.0).seconds
    let time = (wall, MachineClock.processorTime.passed(since: begin.1).seconds)
    StandardOutput.write(lines: lines(tally, options, time))
    try file?.write(json(tally, options).text + "\n")
    return status(tally, options)
  }

  /// Rejects `--fault` in a build that doesn't support mutations.
  static func check(_ options: Options) throws {
    guard let fault = options.plantedFault, !canPlantFaults else { return }
    throw UsageError(
      "--fault \(fault.rawValue) needs a build in which faults can be injected: "
        + command(ofBuildWithFaults: true)
    )
  }

  /// Returns the options with a random first seed if `--seeds` was given without `--seed`.
  static func withFirstSeed(_ given: Options) -> Options {
    guard given.givenSeeds != nil, given.givenSeed == nil else { return given }
    return given.with { $0.givenSeed = UInt64(UInt32.random(in: 0 ... .max)) }
  }

  /// Returns the exit status for a finished campaign.
  static func status(_ tally: Tally, _ options: Options) -> CInt {
    switch tally.firstFailure?.failure.kind {
    case .brokenInvariant: 3
    case .noConvergence: 1
    case nil: missesPaths(tally, options) ? 4 : 0
    }
  }

  /// Returns whether the campaign should have covered every rare path but didn't.
  static func missesPaths(_ tally: Tally, _ options: Options) -> Bool {
    let isNarrowed =
      options.givenNodes != nil || options.givenDuration != nil || options.plantedFault != nil
    return !isNarrowed && tally.seedCount >= smokeCount && !tally.neverHit.isEmpty
  }
}

// MARK: Replay commands
extension Simulate {
  static func hex(_ seed: UInt64) -> String { "0x" + String(seed, radix: 16) }

  /// Returns the shell command that runs this program, with or without mutation support.
  static func command(ofBuildWithFaults hasFaults: Bool) -> String {
    hasFaults
      ? "swift run -c release --traits PlantedFaults --scratch-path .build-faults eval"
      : "swift run -c release eval"
  }

  /// Returns the command that replays one seed with the same options.
  static func replay(_ seed: UInt64, _ options: Options) -> String {
    var words = [command(ofBuildWithFaults: options.plantedFault != nil), "simulate"]
    words += ["--seed", hex(seed)]
    if let nodes = options.givenNodes { words += ["--nodes", "\(nodes)"] }
    if let duration = options.givenDuration { words += ["--duration", duration.text] }
    if let fault = options.plantedFault { words += ["--fault", fault.rawValue] }
    return words.joined(separator: " ")
  }

  /// Returns the message to print if a seed traps.
  static func trapLine(_ seed: UInt64, _ options: Options) -> String {
    "\nfailed: seed \(hex(seed)) trapped; to replay it:\n  \(replay(seed, options))\n"
  }
}

// MARK: Mutations
extension Simulate {
  #if PlantedFaults
    static let canPlantFaults = true
  #else
    static let canPlantFaults = false
  #endif

  /// Enables the mutation that `--fault` names, if any.
  static func injectFault(_ options: Options) throws {
    try check(options)
    #if PlantedFaults
      PlantedFault.current = options.plantedFault
    #endif
  }

  private static var faultLines: [String] {
    let rows =
      [["fault", "what goes wrong"]] + PlantedFault.allCases.map { [$0.rawValue, $0.reason] }
    let hint = canPlantFaults ? [] : ["", "to inject one, use a build with faults:"]
    let program = command(ofBuildWithFaults: true)
    let command =
      canPlantFaults
      ? []
      : [
        "  \(program) simulate --fault …", "  \(program) simulate-locks --fault lock-…",
        "  \(program) simulate-messages --fault message-…",
      ]
    return TextTable.lines(rows, areWords: true) + hint + command
  }
}
