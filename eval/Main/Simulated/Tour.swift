internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineSimulation

/// What `eval` shows without arguments: updates and a crash, on one screen.
///
/// All steps share one simulated cluster, so that a debug build takes only seconds.
struct Tour {
  static let defaults: Options = Options(scenario: .propagate).with {
    $0.latency = .milliseconds(1) ... .milliseconds(10)
    ($0.givenRuns, $0.writers, $0.rate) = (5, nil, 1)
  }
  private static let lossPercent: Int = 25

  private let cluster: SimulatedCluster
  private let experiment: Experiment
  private let options: Options

  init(_ options: Options = Tour.defaults, progress: EvalScenarios.Progress) {
    let cluster = SimulatedCluster(options, seed: options.seed)
    (self.cluster, self.options) = (cluster, options)
    experiment = Experiment(Measurement(options: options, progress: progress) { _, _ in cluster })
  }

  /// Runs all steps, and returns the lines of the screen.
  func run() throws -> [String] {
    defer { experiment.progress.finish() }
    try experiment.startAndSettle()
    let quiet = try updates("updates")
    let crash = try crash()
    experiment.phase = "a busy cluster"
    try experiment.startBackgroundWrites()
    let busy = try updates(experiment.phase)
    cluster.workload = nil
    try experiment.sleep(.seconds(1))
    cluster.simulation.conditions.loss = Ratio(Double(Self.lossPercent) / 100)
    let lossy = try updates("updates with loss")
    let table = TextTable.lines([
      ["milliseconds until it is known to", "one node", "half", "all"],
      row("an update (median of \(options.runs))", quiet),
      row("… with \(Self.lossPercent) % of packets lost", lossy),
      row("… while every node writes once a second", busy),
      row("a crash: the host stops answering", [crash]),
    ])
    let (times, latency) = (quiet.flatMap(\.self), ValueText.text(options.latency))
    var lines = ["\(options.nodes) simulated nodes, latency \(latency), seed \(options.seed)", ""]
    lines += table + ["", "share of nodes that have an update, without loss:"]
    lines += SharePlot.lines(times, of: times.count)
    return lines + ["", "more scenarios, also on real sockets: swift run eval --help"]
  }

  private func updates(_ phase: String) throws -> [[Double]] {
    experiment.phase = phase
    return try (1...options.runs).map { run in
      try experiment.sleepRandomly()
      let (writer, begin) = (experiment.pick(experiment.nodes), cluster.now)
      try cluster.update(writer, [.set(key: "key", value: Array("\(phase) \(run)".utf8))])
      let others = experiment.nodes.filter { $0 != writer }
      return try sorted(experiment.waitForWrites(from: writer, to: others, since: begin))
    }
  }

  /// Crashes a host, and replaces it once all nodes know.
  private func crash() throws -> [Double] {
    experiment.phase = "a crash"
    try experiment.warmUp()
    let victim = experiment.pick(experiment.nodes)
    let name = cluster.name(of: victim)
    experiment.kill(victim)
    let times = try sorted(experiment.waitForDetection(of: [name], since: cluster.now))
    let fresh = cluster.start("fresh")
    cluster.join([fresh], through: experiment.nodes[0])
    experiment.nodes.append(fresh)
    return times
  }

  /// Returns each node's milliseconds in ascending order, or throws if a node timed out.
  private func sorted(_ times: [Duration?]) throws -> [Double] {
    guard !times.contains(nil) else {
      throw CommandError("\(experiment.phase): not known to all \(experiment.timeoutSuffix)")
    }
    return times.compactMap { $0?.milliseconds }.sorted()
  }

  private func row(_ title: String, _ runs: [[Double]]) -> [String] {
    let last = runs[0].count - 1
    let medians = [0, last / 2, last].map { rank in Percentiles(runs.map { $0[rank] })?.p50 }
    return [title] + medians.map { $0?.fixed(1) ?? "-" }
  }
}
