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
  private var bufferPeaks = (send: 0, receive: 0)

  init(_ measurement: Measurement) throws {
    options = measurement.options
    let cluster = try LoopbackCluster(options, seed: options.seed)
    self.cluster = cluster
    experiment = Experiment(
      Measurement(options: options, progress: measurement.progress) { _, _ in cluster }
    )
  }

  func run() throws -> Outcome {
    try experiment.startAndSettle(recordingDownReports: true)
    defer { experiment.stopCluster() }
    do {
      try measureLoad()
      if options.hasProbes { try probeAll() }
    } catch {
      outcome.failures.append("\(experiment.phase): \(error)")
    }
    let limits = GossipConfiguration(options).messages
    reportBuffer("send", bufferPeaks.send, limit: limits.sendByteLimit)
    reportBuffer("receive", bufferPeaks.receive, limit: limits.receiveByteLimit)
    let falseDown = experiment.falseDownCount
    let falseDownLine = "live members reported down: \(falseDown)"
    if falseDown > 0 { outcome.failures.append(falseDownLine) }
    outcome.add(["false_down": falseDown])
    outcome.lines = TextTable.times(times) + [""] + outcome.lines + [falseDownLine]
    return outcome
  }

  private var nodes: [Node] { experiment.nodes.map(cluster.running) }
  private var sender: Node { cluster.running(0) }
  private var rate: Int? { options.burstCount == nil ? options.rate : nil }

  /// Measures the broadcasts on an otherwise idle cluster.
  private func measureLoad() throws {
    experiment.phase = "broadcasting"
    let count = options.burstCount ?? Int(options.duration.seconds * Double(options.rate))
    let load = try Broadcasts("load", size: options.valueSize, from: sender, to: nodes)
    let (memory, begin) = (ProcessMemory.resident, cluster.now)
    ProcessMemory.resetPeak()
    let sendTime = try time("\(load.ledger.withLock { $0.sentCount }) of \(count) sent") {
      [rate] in try await load.send(count, rate: rate, timeout: $0)
    }
    let ledger = drain(load)
    let seconds = cluster.now.duration(since: begin).seconds
    let actualRate = Double(count) * 1_000 / sendTime
    if let rate, actualRate < 0.9 * Double(rate) {
      outcome.failures.append("only \(actualRate.fixed(0)) broadcasts/s, less than 90 % of \(rate)")
    }
    let metrics = nodes.map(\.messageMetrics)
    let packets = metrics.reduce(0) { $0 + $1.packetsOut }
    let resent = metrics.reduce(0) { $0 + $1.bytesResent }
    let (packetsPerBroadcast, peakMemory) = (Double(packets) / Double(count), ProcessMemory.peak)
    recordTimes("broadcast", "until the last member has a broadcast", ledger.latencies)
    outcome.lines += [
      "broadcasts: \(count), \(actualRate.fixed(0)) per second, over after \(seconds.fixed(2)) s",
      "deliveries: \(ledger.deliveryCount) once and in order, \(ledger.missingCount) missing, "
        + "\(ledger.invalidCount) wrong",
      "packets: \(packets), \(packetsPerBroadcast.fixed(1)) per broadcast; "
        + "resent: \(NumberText.bytes(resent))",
      "resident memory of all nodes: \(NumberText.bytes(memory)) before, "
        + "at most \(NumberText.bytes(peakMemory))",
    ]
    outcome.add([
      "broadcasts": count, "size_bytes": options.valueSize, "broadcasts_per_s": actualRate,
      "total_s": seconds, "deliveries": ledger.deliveryCount, "missing": ledger.missingCount,
      "wrong": ledger.invalidCount, "packets": packets, "resent_bytes": resent,
      "resident_before_bytes": memory, "resident_peak_bytes": peakMemory,
    ])
  }

  private func recordTimes(_ name: String, _ title: String, _ milliseconds: [Double]) {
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
    let sending = Task { [rate, timeout = experiment.timeout] in
      try await noise.send(.max, rate: rate, timeout: timeout)
    }
    try probe("loaded")
    noise.stop()
    try time("ending the load") { _ in try await sending.value }
    recordTimes("loaded_noise", "loaded: the noisy topic meanwhile", drain(noise).latencies)
    try probe("quiet")

    let size = ClusterMessage.payloadSizeLimit
    let large = try Broadcasts("large", size: size, from: sender, to: nodes)
    recordTimes("large_send", "quiet: send of 1 MiB", try (0..<3).map { _ in try timeSend(size) })
    recordTimes(
      "large_broadcast",
      "quiet: broadcast of 1 MiB",
      try (0..<3).map { _ in try timeBroadcast(large) }
    )
  }

  /// Times a broadcast on another topic, a state update, `send`, `ask` and crash detection.
  ///
  /// All operations except the crashes start at the broadcasting node, where contention is highest.
  private func probe(_ phase: String) throws {
    experiment.phase = phase
    func sample(_ name: String, _ title: String, _ body: (Int) throws -> Double) throws {
      let milliseconds = try (0..<30).map { index in
        try experiment.sleep(options.interval / 10, title)
        return try body(index)
      }
      recordTimes("\(phase)_\(name)", "\(phase): \(title)", milliseconds)
    }
    let other = try Broadcasts(phase, size: 100, from: sender, to: nodes)
    try sample("topic", "another topic") { _ in try timeBroadcast(other) }
    try sample("update", "a state update") { index in
      let begin = cluster.now
      try sender.set("key", "\(phase) \(index)")
      return try completionTime(
        experiment.waitForWrites(from: 0, to: experiment.nodes, since: begin),
        "an update"
      )
    }
    try sample("send", "send") { _ in try timeSend(100) }
    try sample("ask", "ask of all") { _ in
      try time("ask of all") { [sender] in
        let answers = try await sender.ask("ask", "question", timeout: $0)
        for await _ in answers {}
        if let failure = answers.unanswered.first { throw failure }
      }
    }
    let crashes = try experiment.nodes.suffix(crashCount).map { victim in
      try experiment.warmUp()
      try experiment.sleepRandomly()
      defer { sampleBuffers() }
      let begin = cluster.now
      experiment.kill(victim)
      return try completionTime(
        experiment.waitForDetection(of: [cluster.name(of: victim)], since: begin),
        "a crash"
      )
    }
    recordTimes("\(phase)_detection", "\(phase): until all know of a crash", crashes)
  }

  private func timeBroadcast(_ broadcasts: Broadcasts) throws -> Double {
    try time("broadcast") { try await broadcasts.send(1, timeout: $0) }
    let ledger = drain(broadcasts)
    guard ledger.missingCount + ledger.invalidCount == 0, let latency = ledger.latencies.last else {
      throw CommandError("the remaining probes were skipped")
    }
    return latency
  }

  private func timeSend(_ size: Int) throws -> Double {
    let (payload, member) = ([UInt8](repeating: 1, count: size), cluster.name(of: 1))
    return try time("send") { [sender] in
      try await sender.send("send", payload, to: member, timeout: $0)
    }
  }

  private func completionTime(_ reached: [Duration?], _ event: String) throws -> Double {
    if let time = reached.completion { return time }
    throw CommandError("not all nodes learned of \(event) \(experiment.timeoutSuffix)")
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
    let task = Task { [timeout = experiment.timeout] in
      let begin = MachineClock.now
      try await body(timeout)
      return MachineClock.now.duration(since: begin)
    }
    Task {
      let finished = await task.result
      result.withLock { $0 = finished }
    }
    while true {
      sleepAndSample(text())
      if let finished = result.withLock({ $0 }) { return try finished.get().milliseconds }
    }
  }

  /// Waits until all deliveries have arrived, or until none has arrived for the timeout.
  ///
  /// Records a failure if any delivery is missing or invalid.
  private func drain(_ broadcasts: Broadcasts) -> Broadcasts.Ledger {
    var last = (count: 0, time: cluster.now)
    while case let count = broadcasts.ledger.withLock({ $0.missingCount }), count > 0,
      cluster.now < last.time + experiment.timeout
    {
      if count != last.count { last = (count, cluster.now) }
      sleepAndSample("\(count) deliveries to come")
    }
    let ledger = broadcasts.ledger.withLock { $0 }
    if ledger.missingCount + ledger.invalidCount > 0 {
      outcome.failures.append(
        "topic “\(broadcasts.topic)”: \(ledger.missingCount) deliveries are missing, "
          + "\(ledger.invalidCount) came twice, out of order or damaged"
      )
    }
    return ledger
  }

  private func sleepAndSample(_ text: @autoclosure () -> String) {
    MachineClock.sleep(.milliseconds(20))
    experiment.showProgress(text())
    sampleBuffers()
  }

  private func sampleBuffers() {
    for metrics in nodes.map(\.messageMetrics) {
      bufferPeaks = (
        max(bufferPeaks.send, metrics.sendBufferSize),
        max(bufferPeaks.receive, metrics.receiveBufferSize)
      )
    }
  }
}
