internal import GrapevineCommandLine
package import GrapevineCore

/// The base class of cluster scenarios, which starts the cluster, waits for conditions, and
/// collects results.
///
/// Subclasses override ``measure()``. That method blocks its thread, so that measured times include
/// no executor queueing.
///
/// On loopback, don't call it on a thread of the cooperative pool, because the nodes' join tasks
/// need those threads.
package class Experiment {
  let measurement: Measurement
  package let options: Options
  package let progress: Progress
  /// The current step, shown in progress and error messages.
  package var phase = "starting"
  private var runNumber = 0
  private var activeCluster: (any Cluster)?
  /// The nodes under measurement.
  package var nodes: [Int] = []
  var times = ReachTimes()
  var peak = PacketPeak()
  var stopTimes = StopTimes()
  var outcome = Outcome()

  package init(_ measurement: Measurement) {
    self.measurement = measurement
    options = measurement.options
    progress = measurement.progress
  }

  /// Runs the scenario and stores the results in ``outcome``.
  func measure() throws {}

  final func run() throws -> Outcome {
    try measure()
    outcome.reachTimes = times
    return outcome
  }

  /// Calls `body` once for each of the `--runs` runs, which are numbered from 1.
  final func forEachRun(_ body: (_ run: Int) throws -> Void) throws {
    for run in 1...options.runs {
      (runNumber, phase) = (run, "run \(run) of \(options.runs)")
      try body(run)
    }
  }
}

// MARK: Reporting
extension Experiment {
  package func showProgress(_ text: @autoclosure () -> String) {
    progress.report("\(phase): \(text())")
  }

  /// Adds a line to the report.
  func addLine(_ line: String) { outcome.lines.append(line) }

  func fail(_ text: String) { outcome.failures.append(text) }

  /// Records a failure of the current run.
  func failRun(_ text: String) { fail("run \(runNumber): \(text)") }

  /// Records a failure if any live member was reported as down.
  func checkFalseDown(_ count: Int) {
    if count > 0 { fail("live members reported down: \(count)") }
  }

  /// The end of a timeout message: "within 30s", followed by any background errors.
  package var timeoutSuffix: String {
    "within \(timeout.text)" + Measurement.listSuffix(cluster.problems)
  }

  /// Report lines that list the cluster's background errors.
  var problemLines: [String] { Measurement.problemLines(cluster.problems) }
}

// MARK: Cluster setup
extension Experiment {
  package var cluster: any Cluster {
    guard let activeCluster else { preconditionFailure("no cluster was started") }
    return activeCluster
  }

  /// The time within which a run must converge: 60 gossip intervals, but at least 30 s.
  package var timeout: Duration { max(.seconds(30), options.interval * 60) }

  /// Creates a cluster and starts `count` nodes, without joining them.
  package func start(_ count: Int, recordingDownReports: Bool = false) throws {
    let cluster = try measurement.makeCluster()
    activeCluster = cluster
    if recordingDownReports { cluster.recordDownReports() }
    stopTimes = StopTimes()
    nodes = []
    for index in 0..<count {
      nodes.append(try cluster.start(Measurement.nodeName(index, of: count)))
      progress.report("starting: \(index + 1) of \(count) nodes")
    }
  }

  /// Starts a cluster, joins its nodes, and waits until it is idle.
  package func startAndSettle(_ count: Int? = nil, recordingDownReports: Bool = false) throws {
    let outerPhase = phase
    phase = "starting"
    defer { phase = outerPhase }
    try start(count ?? options.nodes, recordingDownReports: recordingDownReports)
    try requireBootstrap()
    try settle()
    if let speed = options.linkSpeed { try cluster.limitLinks(to: speed) }
  }

  /// Joins all nodes and returns the milliseconds until they all know each other, or throws on
  /// timeout.
  @discardableResult
  func requireBootstrap() throws -> Double {
    let reached = try bootstrap()
    if let time = reached.completion { return time }
    let missing = "\(reached.missingCount) of \(nodes.count) nodes"
    throw CommandError(
      "the cluster did not start: \(missing) did not know all others \(timeoutSuffix)"
    )
  }

  /// Stops all nodes and frees their memory.
  package func stopCluster() {
    // Simulated nodes are freed with their cluster.
    if options.network == .loopback { for node in nodes { cluster.stop(node) } }
    activeCluster = nil
  }

  /// Joins all nodes through the first one simultaneously, and returns how long each took to learn
  /// of all others.
  package func bootstrap() throws -> [Duration?] {
    let begin = cluster.now
    cluster.join(Array(nodes.dropFirst()), through: nodes[0])
    // Show the mean number of known members as progress. In a large cluster, it takes minutes
    // before any node knows all others.
    var mean: Int { nodes.reduce(0) { $0 + cluster.liveMemberCount(at: $1) } / nodes.count }
    return try wait(for: nodes, since: begin, "nodes know all others, \(mean) on average") {
      cluster.liveMemberCount(at: $0) == nodes.count
    }
  }

  /// Picks one of the nodes at random.
  package func pick(_ nodes: [Int]) -> Int { nodes[measurement.random.index(nodes.count)] }

  /// Picks `count` of the nodes at random.
  func choose(_ count: Int, of nodes: [Int]) -> [Int] {
    var pool = nodes
    measurement.random.shuffle(&pool)
    return Array(pool.prefix(count))
  }

  /// Kills a node and removes it from ``nodes``.
  package func kill(_ node: Int, _ kind: KillMode = .silence) {
    nodes.removeAll { $0 == node }
    cluster.workload?.remove(node)
    stopTimes.record(node, of: cluster)
    cluster.kill(node, kind)
  }

  /// The number of times that a live member was reported as down.
  package var falseDownCount: Int { stopTimes.falsePositives(in: cluster.downReports).count }

  /// The members that some node still lists although they are no longer running.
  var ghosts: Set<MemberID> {
    var found: Set<MemberID> = []
    for node in nodes { found.formUnion(cluster.members(at: node).map(\.id)) }
    return found.subtracting(nodes.map { cluster.id(of: $0) })
  }
}

// MARK: Steady writes
extension Experiment {
  /// Starts the writes of `--writers`, if any, and waits until the cluster has adapted to them.
  package func startBackgroundWrites() throws {
    guard options.writerCount > 0 else { return }
    let writers = choose(options.writerCount, of: nodes)
    cluster.workload = Workload(writers: writers, options, from: cluster.now)
    try sleep(.seconds(2), "starting the background writes")
  }

  /// Stops the cluster's workload, and records a failure if it fell short of its rate.
  ///
  /// - Returns: The writes per second of all writers, or nil if there was no workload.
  @discardableResult
  func stopWrites() -> Double? {
    guard let workload = cluster.workload.take() else { return nil }
    let (count, seconds) = (workload.turnCount, cluster.now.duration(since: workload.begin).seconds)
    if let shortfall = Self.shortfall(max(1, runNumber), count, in: seconds, of: workload.rate) {
      fail(shortfall)
    }
    return Double(count) / seconds
  }

  /// Returns a failure message if `count` updates in `seconds` are less than 90 % of `rate`.
  static func shortfall(_ run: Int, _ count: Int, in seconds: Double, of rate: Int) -> String? {
    let actual = Double(count) / seconds
    guard actual < 0.9 * Double(rate) else { return nil }
    return "run \(run): only \(actual.fixed(0)) updates/s, less than 90 % of \(rate)"
  }
}

// MARK: Waiting
extension Experiment {
  /// Waits until `isReached` is true for each node, and returns the time that each node took.
  ///
  /// The time is nil for a node that timed out.
  package func wait(
    for nodes: [Int],
    since begin: Instant,
    _ goal: @autoclosure () -> String,
    until isReached: (Int) -> Bool
  ) throws -> [Duration?] {
    func onProgress(_ count: Int) { showProgress("\(count) of \(nodes.count) \(goal())") }
    return try cluster.measureTimes(
      of: nodes,
      since: begin,
      limit: timeout,
      onProgress,
      until: isReached
    )
  }

  /// Waits until each node has all of `writer`'s writes, and returns each node's time.
  package func waitForWrites(from writer: Int, to nodes: [Int], since begin: Instant) throws
    -> [Duration?]
  {
    let name = cluster.name(of: writer)
    let version = cluster.version(of: name, at: writer) ?? 0
    return try wait(for: nodes, since: begin, "nodes are up to date") {
      cluster.hasVersion(version, of: name, at: $0)
    }
  }

  /// Waits until each node reports all of `names` as down, and returns each node's time.
  package func waitForDetection(of names: [String], since begin: Instant) throws -> [Duration?] {
    try wait(for: nodes, since: begin, "survivors report the crash") { node in
      names.allSatisfy { cluster.member($0, at: node)?.isDown ?? false }
    }
  }

  /// Records the times of a run, and a failure if any node timed out.
  func recordRun(
    _ reached: [Duration?],
    _ goal: String,
    of subject: String = "nodes",
    _ details: String = ""
  ) {
    times.add(reached)
    guard reached.missingCount > 0 else { return }
    let missing = "\(reached.missingCount) of \(reached.count) \(subject)"
    failRun("\(missing) did not \(goal) within \(timeout.text)\(details)")
  }

  /// Formats the elapsed part of `duration`, for example `12 s of 2min`.
  func elapsed(since begin: Instant, of duration: Duration) -> String {
    "\(cluster.now.duration(since: begin).seconds.fixed(0)) s of \(duration.text)"
  }

  /// Waits for `duration` while showing `text` as progress.
  package func sleep(_ duration: Duration, _ text: String? = nil) throws {
    try cluster.sleep(duration) { progress.report(text.map { "\(phase): \($0)" } ?? phase) }
  }

  /// Waits for a random part of an interval, so that runs don't synchronize with the heartbeats.
  package func sleepRandomly() throws {
    let delay = measurement.random.below(UInt64(options.interval.nanoseconds))
    try sleep(.nanoseconds(Int64(delay)))
  }

  /// Waits long enough for observers to collect heartbeat statistics.
  package func warmUp() throws {
    try sleep(options.interval * 10, "warming up the failure detectors")
  }

  /// Waits until no node has sent a digest or a delta for two intervals.
  func settle() throws {
    var exchanges = -1
    for _ in 0..<60 {
      let total = nodes.reduce(0) { sum, node in
        let metrics = cluster.metrics(of: node)
        return sum + metrics.digestsOut + metrics.deltasOut
      }
      if total == exchanges { return }
      exchanges = total
      try sleep(options.interval * 2, "waiting until the cluster is idle")
    }
    throw CommandError("\(phase): the cluster did not become idle within 120 intervals")
  }

  /// Measures the idle traffic of the whole cluster per second, and records it as the baseline of
  /// ``peak``.
  @discardableResult
  func measureIdleRate() throws -> TrafficCount {
    // Virtual time is cheap, and a longer window gives a more accurate mean.
    let intervals = options.network == .simulated ? 40 : 10
    let before = cluster.traffic(of: nodes)
    let begin = cluster.now
    try sleep(options.interval * intervals, "measuring the idle rate")
    let seconds = cluster.now.duration(since: begin).seconds
    let rate = (cluster.traffic(of: nodes) - before) * (1 / seconds)
    peak.idleRates.append(rate.packets / Double(nodes.count))
    return rate
  }

  /// Waits until all nodes have the same state and consider each other live.
  ///
  /// - Returns: The time that this took, or nil on timeout.
  func waitForAgreement(on scope: AgreementScope, within limit: Duration? = nil) throws -> Duration?
  {
    let begin = cluster.now
    var visitCount = 0
    var time: Duration?
    try cluster.observe(until: begin + (limit ?? timeout)) { _ in
      visitCount += 1
      if visitCount % 1_024 == 0 { showProgress("waiting until all nodes agree") }
      guard cluster.agree(nodes, on: scope) else { return true }
      time = cluster.now.duration(since: begin)
      return false
    }
    return time
  }

  /// Makes a node leave, stops it once all others have noticed, and waits until the cluster is
  /// idle.
  func leaveAndStop(_ node: Int) throws {
    cluster.leave(node)
    let noticed = try wait(for: nodes, since: cluster.now, "nodes know that the new node left") {
      cluster.liveMemberCount(at: $0) == nodes.count
    }
    cluster.stop(node)
    guard !noticed.contains(nil) else {
      throw CommandError("\(phase): not all nodes learned that \(cluster.name(of: node)) left")
    }
    try settle()
  }

  /// Verifies that `nodes` have the values that the first node wrote.
  ///
  /// Skips nodes that don't have the first node's latest version.
  func verifyValues(
    _ keys: Range<Int>,
    at nodes: [Int],
    _ expectedEntry: (Int) -> (String, [UInt8])
  ) {
    let owner = cluster.name(of: self.nodes[0])
    let version = cluster.version(of: owner, at: self.nodes[0])
    for node in nodes where cluster.version(of: owner, at: node) == version {
      let wrong = keys.first { index in
        let (key, value) = expectedEntry(index)
        return cluster.read(node) { engine, _ in engine.entry(key, of: owner)?.value } != value
      }
      guard let wrong else { continue }
      let name = cluster.name(of: node)
      failRun("\(name) has the last version, but a wrong value of \(expectedEntry(wrong).0)")
    }
  }
}
