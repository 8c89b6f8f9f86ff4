internal import EvalScenarios
internal import GrapevineCommandLine

/// Runs the measurements for `eval report`, and writes them as one HTML page with plots.
enum Report {
  /// The cluster sizes that are measured on real sockets.
  static let realSizes = [16, 64, 151, 256]
  /// The cluster size for comparisons that vary something other than size.
  static let defaultSize = 64

  /// Runs a scenario on real sockets.
  typealias RealRunner = (Options, Progress) throws -> Outcome

  static func run(_ measurement: Measurement, real: RealRunner = runOnSockets) throws -> Outcome {
    let (options, progress) = (measurement.options, measurement.progress)
    let begin = MachineClock.now
    let file = try OutputFile(path: options.pagePath)
    let base = options.with {
      ($0.givenNodes, $0.givenRuns) = (min(defaultSize, $0.nodes), $0.runs)
    }
    // If a measurement on real sockets fails, the page omits it and lists the failure.
    func measure(_ scenario: Scenario, _ change: (inout Options) -> Void) -> Findings.RealRun {
      let runOptions = base.forScenario(scenario).with { $0.network = .loopback }.with(change)
      progress.prefix = "real sockets, \(runOptions.nodes) nodes, \(scenario): "
      var outcome = Outcome()
      do { outcome = try real(runOptions, progress) } catch { outcome.failures = ["\(error)"] }
      return (runOptions, outcome)
    }
    // Measure real sockets first, before the simulations increase this process's memory.
    var findings = Findings(base: base)
    findings.realIdle = realSizes.filter { $0 <= options.nodes }.map { size in
      measure(.idle) { ($0.givenNodes, $0.duration) = (size, .seconds(3)) }
    }
    findings.realPropagation = measure(.propagate) { $0.givenRuns = max(1, options.runs / 10) }
    for set in [ComparisonSet.push, .losses, .intervals, .sizes] {
      var trials = set.trials(base).filter { $0.options.nodes <= options.nodes }
      for (index, trial) in trials.enumerated() {
        // Reuse the results if another set has already measured the same configuration.
        let known = findings.sets.flatMap(\.trials).first { $0.options == trial.options }
        trials[index].outcomes = try (known ?? trial.measured(in: measurement)).outcomes
      }
      findings.sets.append((set, trials))
    }
    let duration = ("duration", "\(MachineClock.now.duration(since: begin).seconds.fixed(0)) s")
    let page = Page(findings: findings, options: options, metadata: MachineInfo.rows + [duration])
      .html
    try file.write(page)
    return outcome(findings, page)
  }

  /// Runs a scenario on real sockets.
  ///
  /// `idle` runs in a fresh process, so that its memory measurement is accurate.
  private static func runOnSockets(_ options: Options, _ progress: Progress) throws -> Outcome {
    guard options.scenario == .idle else { return try Program.measureNested(options, progress) }
    progress.report("measuring in a separate process")
    let folder = try TemporaryFolder()
    let figures = "\(folder.path)/figures"
    let child = try ChildProgram(["/proc/self/exe"] + options.arguments + ["--json", figures])
    let status = child.wait()
    var outcome = Outcome()
    // Keep the results even if the child reported a failure.
    outcome.add((try? JSON(text: readFile(figures))) ?? .null)
    if status != 0 {
      let reason = child.lines.last?.drop { $0 == " " } ?? ""
      outcome.failures = ["ended with status \(status): \(reason)"]
    } else if outcome.figures.isEmpty {
      throw CommandError("the process wrote no figures")
    }
    return outcome
  }

  private static func outcome(_ findings: Findings, _ page: String) -> Outcome {
    var outcome = Outcome()
    for (set, trials) in findings.sets {
      outcome.lines += TextTable.lines(Trial.table(set.rawValue, trials)) + [""]
      outcome.add([set.rawValue: trials])
    }
    let size = NumberText.bytes(page.utf8.count)
    outcome.lines.append("\(findings.base.pagePath): \(size), open it in a browser")
    let real = findings.realIdle.map { options, idle in
      let costs = idle.only("bytes_per_node_per_s", "cpu_s_per_node_per_s", "rss_bytes_per_node")
      return (["nodes": options.nodes] as JSON).adding(costs)
    }
    outcome.add(["real": real])
    outcome.failures = findings.failures
    return outcome
  }
}
