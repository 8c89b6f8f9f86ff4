internal import EvalScenarios
internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineTransport

/// Measures the latency and cost of broadcasts from a real node, and their effect on other traffic.
final class MessageLoad {
  private let experiment: Experiment
  private let cluster: LoopbackCluster
  private let options: Options
  private var outcome = Outcome()
  private var times: [(String, Percentiles?)] = []
  /// The largest send and receive buffer sizes sampled on any node.
  private var peak = (send: 0, receive: 0)

  init(_ measurement: Measurement) throws {
    options = measurement.options
    let cluster = try LoopbackCluster(options, seed: options.seed)
    self.cluster = cluster
    experiment = Experiment(
      Measurement(options: options, progress: measurement.progress) { _, _ in cluster }
    )
  }

  func run() throws -> Outcome {
    try experiment.startSteady(keepingDownReports: true)
    defer { experiment.stopCluster() }
    do {
      try measureLoad()
      if options.hasProbes { try probeAll() }
    } catch {
      outcome.failures.append("\(experiment.title): \(error)")
    }
    let limits = GossipConfiguration(options).messages
    reportBuffer("send", peak.send, limit: limits.sendByteLimit)
    reportBuffer("receive", peak.receive, limit: limits.receiveByteLimit)
    let falseDown = experiment.falseDownCount
    let verdict = "live members reported down: \(falseDown)"
    if falseDown > 0 { outcome.failures.append(verdict) }
    outcome.add(["false_down": falseDown])
    outcome.lines = TextTable.times(times) + [""] + outcome.lines + [verdict]
    return outcome
  }

  private var nodes: [Node] { experiment.nodes.map(cluster.running) }
  private var sender: Node { cluster.running(0) }
  private var rate: Int? { options.burstCount == nil ? options.rate : nil }

  /// Measures the broadcasts on an otherwise idle cluster.
  private func measureLoad() throws {
    experiment.title = "broadcasting"
    let count = options.burstCount ?? Int(options.duration.seconds * Double(options.rate))
    let load = try Broadcasts("load", size: options.valueSize, from: sender, to: nodes)
    let (memory, begin) = (ProcessMemory.resident, cluster.now)
    ProcessMemory.resetPeak()
    let sending = try time("\(load.ledger.withLock { $0.sentCount }) of \(count) sent") {
      [rate] in try await load.send(count, rate: rate, timeout: $0)
    }
    let ledger = drain(load)
    let seconds = cluster.now.passed(since: begin).seconds
    let reached = Double(count) * 1_000 / sending
    if let rate, reached < 0.9 * Double(rate) {
      outcome.failures.append("only \(reached.fixed(0)) broadcasts/s, less than 90 % of \(rate)")
    }
    let metrics = nodes.map(\.messageMetrics)
    let packets = metrics.reduce(0) { $0 + $1.packetsOut }
    let resent = metrics.reduce(0) { $0 + $1.bytesResent }
    let (each, most) = (Double(packets) / Double(count), ProcessMemory.peak)
    note("broadcast", "until the last member has a broadcast", ledger.latencies)
    outcome.lines += [
      "broadcasts: \(count), \(reached.fixed(0)) per second, over after \(seconds.fixed(2)) s",
      "deliveries: \(ledger.deliveryCount) once and in order, \(ledger.missingCount) missing, "
        + "\(ledger.wrongCount) wrong",
      "packets: \(packets), \(each.fixed(1)) per broadcast; resent: \(NumberText.bytes(resent))",
      "resident memory of all nodes: \(NumberText.bytes(memory)) before, "
        + "at most \(NumberText.bytes(most))",
    ]
    outcome.add([
      "broadcasts": count, "size_bytes": options.valueSize, "broadcasts_per_s": reached,
      "total_s": seconds, "deliveries": ledger.deliveryCount, "missing": ledger.missingCount,
      "wrong": ledger.wrongCount, "packets": packets, "resent_bytes": resent,
      "resident_before_bytes": memory, "resident_peak_bytes": most,
    ])
  }

  private func note(_ name: String, _ title: String, _ milliseconds: [Double]) {
    let percentiles = Percentiles(milliseconds)
    times.append((title, percentiles))
    outcome.add(["\(name)_ms": percentiles])
  }

  private func reportBuffer(_ name: String, _ size: Int, limit: Int) {
    let sizes = "\(NumberText.bytes(size)) of \(NumberText.bytes(limit))"
    outcome.lines.append("largest \(name) buffer seen: \(sizes) (\(name)ByteLimit)")
    outcome.add(["\(name)_buffer_peak_bytes": size, "\(name)_buffer_limit_bytes": limit])
  }
}

// MARK: Other operations, with and without load
extension MessageLoad {
  private var crashCount: Int { min(3, options.nodes / 4) }

  private func probeAll() throws {
    for node in nodes {
      try node.receive("send") { _ in }
      try node.answer("ask") { $0.payload }
    }
    let survivors = Array(nodes.dropLast(crashCount))
    let noise = try Broadcasts("noise", size: options.valueSize, from: sender, to: survivors)
    defer { noise.stop() }
    let sending = Task { [rate, timeout = experiment.patience] in
      try await noise.send(.max, rate: rate, timeout: timeout)
    }
    try probe("loaded")
    noise.stop()
    try time("ending the load") { _ in try await sending.value }
    note("loaded_noise", "loaded: the noisy topic meanwhile", drain(noise).latencies)
    try probe("quiet")

    let size = ClusterMessage.payloadSizeLimit
    let large = try Broadcasts("large", size: size, from: sender, to: nodes)
    note("large_send", "quiet: send of 1 MiB", try (0..<3).map { _ in try send(size) })
    note("large_broadcast", "quiet: broadcast of 1 MiB", try (0..<3).map { _ in try one(large) })
  }

  /// Times another topic, a state update, `send`, `ask` and crash detection.
  ///
  /// All but the crashes start at the broadcasting node, where contention is highest.
  private func probe(_ phase: String) throws {
    experiment.title = phase
    func sample(_ name: String, _ title: String, _ body: (Int) throws -> Double) throws {
      let milliseconds = try (0..<30).map { index in
        try experiment.sleep(options.interval / 10, title)
        return try body(index)
      }
      note("\(phase)_\(name)", "\(phase): \(title)", milliseconds)
    }
    let other = try Broadcasts(phase, size: 100, from: sender, to: nodes)
    try sample("topic", "another topic") { _ in try one(other) }
    try sample("update", "a state update") { index in
      let begin = cluster.now
      try sender.set("key", "\(phase) \(index)")
      return try last(experiment.spread(from: 0, to: experiment.nodes, since: begin), "an update")
    }
    try sample("send", "send") { _ in try send(100) }
    try sample("ask", "ask of all") { _ in
      try time("ask of all") { [sender] in
        let answers = try await sender.ask("ask", "question", timeout: $0)
        for await _ in answers {}
        if let failure = answers.unanswered.first { throw failure }
      }
    }
    let crashes = try experiment.nodes.suffix(crashCount).map { victim in
      try experiment.warmUp()
      try experiment.pauseRandomly()
      defer { sampleBuffers() }
      let begin = cluster.now
      experiment.kill(victim)
      return try last(experiment.detection(of: [cluster.name(of: victim)], since: begin), "a crash")
    }
    note("\(phase)_detection", "\(phase): until all know of a crash", crashes)
  }

  private func one(_ broadcasts: Broadcasts) throws -> Double {
    try time("broadcast") { try await broadcasts.send(1, timeout: $0) }
    let ledger = drain(broadcasts)
    guard ledger.missingCount + ledger.wrongCount == 0, let latency = ledger.latencies.last else {
      throw CommandError("the remaining probes were skipped")
    }
    return latency
  }

  private func send(_ size: Int) throws -> Double {
    let (payload, member) = ([UInt8](repeating: 1, count: size), cluster.name(of: 1))
    return try time("send") { [sender] in
      try await sender.send("send", payload, to: member, timeout: $0)
    }
  }

  private func last(_ reached: [Duration?], _ news: String) throws -> Double {
    if let time = reached.completion { return time }
    throw CommandError("not all nodes learned of \(news) \(experiment.inTime)")
  }
}

// MARK: Waiting
extension MessageLoad {
  /// Runs `body` in a task, blocks until it finishes, and returns its duration in milliseconds.
  @discardableResult
  private func time(
    _ text: @autoclosure () -> String,
    _ body: @escaping @Sendable (_ timeout: Duration) async throws -> Void
  ) throws -> Double {
    let result = Locked<Result<Duration, any Error>?>(nil)
    let task = Task { [timeout = experiment.patience] in
      let begin = MachineClock.now
      try await body(timeout)
      return MachineClock.now.passed(since: begin)
    }
    Task {
      let ending = await task.result
      result.withLock { $0 = ending }
    }
    while true {
      pause(text())
      if let ending = result.withLock({ $0 }) { return try ending.get().milliseconds }
    }
  }

  /// Waits for outstanding deliveries as long as they make progress.
  ///
  /// Records a failure if any delivery is missing or invalid.
  private func drain(_ broadcasts: Broadcasts) -> Broadcasts.Ledger {
    var last = (count: 0, time: cluster.now)
    while case let count = broadcasts.ledger.withLock({ $0.missingCount }), count > 0,
      cluster.now < last.time + experiment.patience
    {
      if count != last.count { last = (count, cluster.now) }
      pause("\(count) deliveries to come")
    }
    let ledger = broadcasts.ledger.withLock { $0 }
    if ledger.missingCount + ledger.wrongCount > 0 {
      outcome.failures.append(
        "topic “\(broadcasts.topic)”: \(ledger.missingCount) deliveries are missing, "
          + "\(ledger.wrongCount) came twice, out of order or damaged"
      )
    }
    return ledger
  }

  private func pause(_ text: @autoclosure () -> String) {
    MachineClock.sleep(.milliseconds(20))
    experiment.say(text())
    sampleBuffers()
  }

  private func sampleBuffers() {
    for metrics in nodes.map(\.messageMetrics) {
      peak = (max(peak.send, metrics.sendBufferSize), max(peak.receive, metrics.receiveBufferSize))
    }
  }
}
