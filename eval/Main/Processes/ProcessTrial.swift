internal import EvalScenarios
internal import Glibc
internal import GrapevineCommandLine
internal import GrapevineCore

/// One run of ``Processes``: a cluster of a few child processes and many in-process nodes.
final class ProcessTrial {
  private let experiment: Experiment
  private var cluster: any Cluster { experiment.cluster }
  /// The child processes, which run `grapevine node`; the first one is the victim.
  private(set) var processes: [(name: String, program: ChildProgram)] = []

  /// Starts the in-process nodes and then the child processes, and waits until they all know each
  /// other.
  init(_ measurement: Measurement) throws {
    let program = try Self.findGrapevine()
    let options = measurement.options
    experiment = Experiment(measurement)
    try experiment.start(options.nodes - Options.processCount, recordingDownReports: true)
    _ = try experiment.bootstrap()
    let address = cluster.read(experiment.nodes[0]) { engine, _ in "\(engine.localEndpoint)" }
    let words = [program, "node", "--bind", "127.0.0.1:0", "--join", address, "--json"]
    let environment = ChildProgram.inherited(["LD_LIBRARY_PATH"])
    processes = try (1...Options.processCount).map { "process-\($0)" }.map { name in
      let words = words + ["--name", name, "--interval", options.interval.text]
      return (name, try ChildProgram.tethered(words, environment: environment))
    }
    experiment.phase = "at \(options.interval.text)"
    let known = try experiment.wait(
      for: experiment.nodes,
      since: cluster.now,
      "nodes know the processes"
    ) {
      cluster.liveMemberCount(at: $0) == options.nodes
    }
    guard !known.contains(nil) else {
      throw CommandError("not all nodes knew all others \(experiment.timeoutSuffix)\(errorSuffix)")
    }
  }

  /// Returns the path of the program `grapevine` in the folder of this program.
  private static func findGrapevine() throws -> String {
    guard let own = realpath("/proc/self/exe", nil) else {
      throw CommandError(action: "resolve", path: "/proc/self/exe")
    }
    defer { free(own) }
    let folders = String(cString: own).split(separator: "/").dropLast()
    let path = "/" + (folders + ["grapevine"]).joined(separator: "/")
    guard access(path, X_OK) == 0 else {
      throw CommandError(
        "\(path) is missing: run swift build --product grapevine, with the same options as for eval"
      )
    }
    return path
  }

  /// Measures the idle cluster, then suspends one process and measures the detection time.
  func measure() throws -> JSON {
    let (options, victim) = (experiment.options, processes[0])
    defer { experiment.stopCluster() }
    try experiment.warmUp()
    // Cover enough heartbeats that the edges of the window don't skew the rate.
    let traffic = try experiment.measureIdleRate(over: max(options.duration, options.interval * 6))
    let memory = processes.map { ProcessMemory.resident(of: $0.program.pid) }
    let shares = processes.map { ProcessMemory.proportional(of: $0.program.pid) }
    try checkLiveness(of: victim.name, memory)
    // The victim is still running, so any report about it so far is a false positive.
    var falseDown = reportedDown.joined().count { $0 == victim.name }
    let killed = cluster.now
    // Use SIGSTOP for a fair comparison with ckit, which detects a crash by silence. Grapevine
    // would detect a killed process immediately.
    victim.program.send(SIGSTOP)
    let times = try experiment.waitForDetection(of: [victim.name], since: killed)
    var isKnown: Bool { reportedDown.dropFirst().allSatisfy { $0.contains(victim.name) } }
    while !isKnown, cluster.now < killed + experiment.timeout {
      MachineClock.sleep(.milliseconds(10))
    }
    let last = isKnown && !times.contains(nil) ? cluster.now.duration(since: killed).seconds : nil
    falseDown += cluster.downReports.count { $0.time < killed || $0.member.name != victim.name }
    falseDown += reportedDown.joined().count { $0 != victim.name }
    let size: JSON = ["process_rss_bytes": memory.max(), "process_pss_bytes": shares.max()]
    return size.adding((traffic * (1 / Double(experiment.nodes.count))).figures).adding([
      "detection_first_s": times.earliest.map { $0 / 1_000 }, "detection_all_s": last,
      "false_down": falseDown,
    ])
  }

  /// Checks that all child processes are running and that all in-process nodes consider the victim
  /// live.
  ///
  /// Otherwise there would be nothing to detect.
  private func checkLiveness(of victim: String, _ memory: [Int]) throws {
    // A zombie process has no resident memory.
    for (process, size) in zip(processes, memory) where size <= 0 {
      throw CommandError("\(process.name) ended before it was killed\(errorSuffix)")
    }
    let notLiveCount = experiment.nodes.count { cluster.member(victim, at: $0)?.isLive != true }
    guard notLiveCount == 0 else {
      let nodes = "\(notLiveCount) of \(experiment.nodes.count) nodes"
      throw CommandError("\(nodes) don't list \(victim) as live before it is killed")
    }
  }

  /// For each process, the names that it has reported as down.
  private var reportedDown: [[String]] {
    processes.map { process in
      process.program.lines.compactMap { line in
        guard let fields = try? JSON(text: line), fields.member("event") == .string("down"),
          case .string(let name)? = fields.member("name")
        else { return nil }
        return name
      }
    }
  }

  /// The first error printed by each process, formatted as the end of a sentence.
  private var errorSuffix: String {
    let errors = processes.compactMap { name, program in
      program.lines.first { $0.contains("error") }.map { "\(name): \($0)" }
    }
    return Measurement.listSuffix(errors)
  }
}
