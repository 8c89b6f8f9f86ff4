internal import GrapevineCommandLine
package import GrapevineCore

/// The base class of cluster scenarios, which starts the cluster, waits for conditions, and
/// collects results.
///
/// Subclasses override ``measure()``. It blocks its thread, so that measured times include no
/// executor queueing. On loopback it must not run on a thread of the cooperative pool, because the
/// nodes' join tasks need those threads.
package class Experiment {
  let measurement: Measurement
  package let options: Options
  package let progress: Progress
  /// The current step, shown in progress and error messages.
  package var title = "starting"
  private var number = 0
  private var current: (any Cluster)?
  /// The nodes under measurement.
  package var nodes: [Int] = []
  var times = ReachTimes()
  var peak = PacketPeak()
  var deaths = Deaths()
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
    outcome.reach = times
    return outcome
  }

  /// Calls `body` once for each of the `--runs` runs, which are numbered from 1.
  final func eachRun(_ body: (_ run: Int) throws -> Void) throws {
    for run in 1...options.runs {
      (number, title) = (run, "run \(run) of \(options.runs)")
      try body(run)
    }
  }
}

// MARK: Reporting
extension Experiment {
  package func say(_ text: @autoclosure () -> String) { progress.report("\(title): \(text())") }

  /// Adds a line to the report.
  func show(_ line: String) { outcome.lines.append(line) }

  func fail(_ text: String) { outcome.failures.append(text) }

  /// Records a failure of the current run.
  func failRun(_ text: String) { fail("run \(number): \(text)") }

  /// Records a failure if any live member was reported as down.
  func checkFalseDown(_ count: Int) {
    if count > 0 { fail("live members reported down: \(count)") }
  }

  /// The end of a timeout message: "within 30s", followed by any background errors.
  package var inTime: String { "within \(patience.text)" + Measurement.list(cluster.complaints) }

  /// Report lines that list the cluster's background errors.
  var notes: [String] { Measurement.notes(cluster.complaints) }
}

// MARK: Cluster setup
extension Experiment {
  package var cluster: any Cluster {
    guard let current else { preconditionFailure("no cluster was started") }
    return current
  }

  /// The time within which a run must converge: 60 gossip intervals, but at least 30 s.
  package var patience: Duration { max(.seconds(30), options.interval * 60) }

  /// Creates a cluster and starts `count` nodes, without joining them.
  package func start(_ count: Int, keepingDownReports: Bool = false) throws {
    let cluster = try measurement.makeCluster()
    current = cluster
    if keepingDownReports { cluster.keepDownReports() }
    deaths = Deaths()
    nodes = []
    for index in 0..<count {
      nodes.append(try cluster.start(Measurement.name(index, of: count)))
      progress.report("starting: \(index + 1) of \(count) nodes")
    }
  }

  /// Starts a cluster, joins its nodes, and waits until it is idle.
  package func startSteady(_ count: Int? = nil, keepingDownReports: Bool = false) throws {
    let outerTitle = title
    title = "starting"
    defer { title = outerTitle }
    try start(count ?? options.nodes, keepingDownReports: keepingDownReports)
    if options.grpcFolder == nil { try requireBootstrap() } else { try joinOneByOne() }
    try settle()
  }

  /// Joins the nodes sequentially, so that their TLS handshakes don't compete for processors.
  private func joinOneByOne() throws {
    for (index, node) in nodes.enumerated().dropFirst() {
      cluster.join([node], through: nodes[index - 1])
      title = "starting node \(index + 1) of \(nodes.count)"
      try settle()
    }
    guard try agreement(on: .living) != nil else {
      throw CommandError("the cluster did not start: the nodes did not agree \(inTime)")
    }
  }

  /// Joins all nodes and returns the milliseconds until they all know each other, or throws on
  /// timeout.
  @discardableResult
  func requireBootstrap() throws -> Double {
    let reached = try bootstrap()
    if let time = reached.completion { return time }
    let missing = "\(reached.missingCount) of \(nodes.count) nodes"
    throw CommandError("the cluster did not start: \(missing) did not know all others \(inTime)")
  }

  /// Stops all nodes and frees their memory.
  package func stopCluster() {
    // Simulated nodes are freed with their cluster.
    if options.network == .loopback { for node in nodes { cluster.stop(node) } }
    current = nil
  }

  /// Joins all nodes through the first one simultaneously, and returns how long each took to learn
  /// of all others.
  package func bootstrap() throws -> [Duration?] {
    let begin = cluster.now
    cluster.join(Array(nodes.dropFirst()), through: nodes[0])
    // In a large cluster it takes minutes before any node knows all others, so show the mean.
    var mean: Int { nodes.reduce(0) { $0 + cluster.liveMemberCount(at: $1) } / nodes.count }
    return try wait(for: nodes, since: begin, "nodes know all others, \(mean) on average") {
      cluster.liveMemberCount(at: $0) == nodes.count
    }
  }

  /// Picks one of the nodes at random.
  func pick(_ nodes: [Int]) -> Int { nodes[measurement.random.index(nodes.count)] }

  /// Picks `count` of the nodes at random.
  func choose(_ count: Int, of nodes: [Int]) -> [Int] {
    var pool = nodes
    measurement.random.shuffle(&pool)
    return Array(pool.prefix(count))
  }

  /// Kills a node and removes it from ``nodes``.
  package func kill(_ node: Int, _ kind: Kill = .silence) {
    nodes.removeAll { $0 == node }
    deaths.note(node, of: cluster)
    cluster.kill(node, kind)
  }

  /// The number of times that a live member was reported as down.
  package var falseDownCount: Int { deaths.wrong(cluster.downReports).count }

  /// The members that some node still lists although they are no longer running.
  var ghosts: Set<MemberID> {
    var found: Set<MemberID> = []
    for node in nodes { found.formUnion(cluster.members(at: node).map(\.id)) }
    return found.subtracting(nodes.map { cluster.id(of: $0) })
  }
}

// MARK: Waiting
extension Experiment {
  /// Waits until `isReached` is true for each node, and returns each node's time, or nil if it
  /// timed out.
  package func wait(
    for nodes: [Int],
    since begin: Instant,
    _ goal: @autoclosure () -> String,
    until isReached: (Int) -> Bool
  ) throws -> [Duration?] {
    func watch(_ count: Int) { say("\(count) of \(nodes.count) \(goal())") }
    return try cluster.times(of: nodes, since: begin, limit: patience, watch, until: isReached)
  }

  /// Waits until each node has all of `writer`'s writes, and returns each node's time.
  package func spread(from writer: Int, to nodes: [Int], since begin: Instant) throws -> [Duration?]
  {
    let name = cluster.name(of: writer)
    let version = cluster.version(of: name, at: writer) ?? 0
    return try wait(for: nodes, since: begin, "nodes are up to date") {
      cluster.holds(version, of: name, at: $0)
    }
  }

  /// Waits until each node reports all of `names` as down, and returns each node's time.
  package func detection(of names: [String], since begin: Instant) throws -> [Duration?] {
    try wait(for: nodes, since: begin, "survivors report the crash") { node in
      names.allSatisfy { cluster.member($0, at: node)?.isDown ?? false }
    }
  }

  /// Records the times of a run, and a failure if any node timed out.
  func note(_ reached: [Duration?], _ goal: String, of whom: String = "nodes", _ why: String = "") {
    times.add(reached)
    guard reached.missingCount > 0 else { return }
    let missing = "\(reached.missingCount) of \(reached.count) \(whom)"
    failRun("\(missing) did not \(goal) within \(patience.text)\(why)")
  }

  /// Formats the elapsed part of `duration`, for example `12 s of 2min`.
  func elapsed(since begin: Instant, of duration: Duration) -> String {
    "\(cluster.now.passed(since: begin).seconds.fixed(0)) s of \(duration.text)"
  }

  /// Waits for `duration` while showing `text` as progress.
  package func sleep(_ duration: Duration, _ text: String? = nil) throws {
    try cluster.sleep(duration) { progress.report(text.map { "\(title): \($0)" } ?? title) }
  }

  /// Waits for a random part of an interval, so that runs don't synchronize with the heartbeats.
  package func pauseRandomly() throws {
    let pause = measurement.random.below(UInt64(options.interval.nanoseconds))
    try sleep(.nanoseconds(Int64(pause)))
  }

  /// Waits long enough for observers to collect heartbeat statistics.
  package func warmUp() throws {
    try sleep(options.interval * 10, "warming up the failure detectors")
  }

  /// Waits until no node has sent a digest or a delta for two intervals.
  func settle() throws {
    var exchanges = -1
    for _ in 0..<60 {
      let current = nodes.reduce(0) { sum, node in
        let metrics = cluster.metrics(of: node)
        return sum + metrics.digestsOut + metrics.deltasOut
      }
      if current == exchanges { return }
      exchanges = current
      try sleep(options.interval * 2, "waiting until the cluster is idle")
    }
    throw CommandError("\(title): the cluster did not become idle within 120 intervals")
  }

  /// Measures the idle traffic of the whole cluster per second, and records it as the baseline of
  /// ``peak``.
  @discardableResult
  package func idleRate(over window: Duration? = nil) throws -> TrafficCount {
    // Virtual time is cheap, and a longer window gives a more accurate mean.
    let intervals = options.network == .simulated ? 40 : 10
    let before = cluster.traffic(of: nodes)
    let begin = cluster.now
    try sleep(window ?? options.interval * intervals, "measuring the idle rate")
    let seconds = cluster.now.passed(since: begin).seconds
    let rate = (cluster.traffic(of: nodes) - before) * (1 / seconds)
    peak.idle.append(rate.packets / Double(nodes.count))
    return rate
  }

  /// Waits until all nodes have the same state and consider each other live.
  ///
  /// - Returns: The time that this took, or nil on timeout.
  func agreement(on subject: Agreement, within limit: Duration? = nil) throws -> Duration? {
    let begin = cluster.now
    var looks = 0
    var time: Duration?
    try cluster.observe(until: begin + (limit ?? patience)) { _ in
      looks += 1
      if looks % 1_024 == 0 { say("waiting until all nodes agree") }
      guard cluster.agree(nodes, on: subject) else { return true }
      time = cluster.now.passed(since: begin)
      return false
    }
    return time
  }

  /// Makes a node leave, stops it once all others have noticed, and waits until the cluster is
  /// idle.
  func dismiss(_ node: Int) throws {
    cluster.leave(node)
    let gone = try wait(for: nodes, since: cluster.now, "nodes know that the new node left") {
      cluster.liveMemberCount(at: $0) == nodes.count
    }
    cluster.stop(node)
    guard !gone.contains(nil) else {
      throw CommandError("\(title): not all nodes learned that \(cluster.name(of: node)) left")
    }
    try settle()
  }

  /// Verifies that each node that is up to date with the first node has the values that it wrote.
  func check(_ keys: Range<Int>, at nodes: [Int], _ written: (Int) -> (String, [UInt8])) {
    let owner = cluster.name(of: self.nodes[0])
    let version = cluster.version(of: owner, at: self.nodes[0])
    for node in nodes where cluster.version(of: owner, at: node) == version {
      let wrong = keys.first { index in
        let (key, value) = written(index)
        return cluster.read(node) { engine, _ in engine.entry(key, of: owner)?.value } != value
      }
      guard let wrong else { continue }
      let name = cluster.name(of: node)
      failRun("\(name) has the last version, but a wrong value of \(written(wrong).0)")
    }
  }
}
