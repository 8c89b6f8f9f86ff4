internal import EvalScenarios
internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineTransport

/// A cluster of real nodes in this process, on UDP and TCP sockets of 127.0.0.1.
///
/// Node state is polled rather than watched. Watchers would need a queue and a thread per event
/// loop, and their cost would be measured too. They would also fall behind when many keys arrive
/// together.
///
/// Polling a node costs one lock and one table lookup. With 64 nodes, polling uses less than 5 % of
/// one processor, except in the first 20 ms of a wait. If a processor is available, measured times
/// are at most 1 ms too long.
final class LoopbackCluster: Cluster {
  private let options: Options
  private var seeds: Xoshiro256
  private let loops: [Node.Loop]
  private var slots: [Slot] = []
  private let failedJoins = Locked<[String]>([])
  /// The `down` events from the nodes' watchers, or nil if they aren't being recorded.
  private var downLog: Locked<[DownReport]>?
  private let arrivals: Locked<[Arrival]> = Locked([])
  var workload: Workload?
  private var meter: PeakMeter?
  private var tree: PacketTree?
  private(set) var pollingErrors: [Double] = []

  /// The state of one node, which is kept across its restarts.
  private struct Slot {
    /// The running instance, or an instance that was killed with `.silence` and has open sockets.
    var node: Node?
    var isRunning = true
    /// The ID of the last instance, for use after that instance has stopped.
    var id: MemberID
    let address: Endpoint
    var host: GRPCHost?
  }

  /// Starts the event loops, and raises the file descriptor limit to what the nodes need.
  init(_ options: Options, seed: UInt64) throws {
    // A node has two sockets, and occasionally a stream or two to other nodes. Without UDP, it also
    // has two connections per peer, one in each direction. It also has six liveness connections.
    // These may use only a quarter of the descriptor limit, so ask for four times as many
    // descriptors.
    let tunnels = options.usesUDP ? 0 : 2 * min(options.nodes, 256)
    let count = options.nodes * (4 + tunnels) + options.loops * 8 + 256
    // With gRPC, each end of a connection uses three descriptors, but not all pairs are connected.
    let factor = options.grpcFolder == nil ? 1 : 3
    try DescriptorLimit.require(count, wanting: factor * count + options.nodes * 4 * 7)
    self.options = options
    seeds = Xoshiro256(seed: seed)
    loops = try CommandError.explaining("an event loop could not be started") {
      try (0..<options.loops).map { _ in try Node.Loop() }
    }
  }

  deinit {
    for slot in slots { slot.node?.close() }
  }

  func running(_ node: Int) -> Node {
    guard slots[node].isRunning, let running = slots[node].node else {
      preconditionFailure("node \(node) was stopped")
    }
    return running
  }

  private var runningNodes: [Int] { slots.indices.filter { slots[$0].isRunning } }
}

extension LoopbackCluster {
  func start(_ name: String) throws -> Int {
    slots.append(try makeSlot(name, slots.count))
    return slots.count - 1
  }

  private func makeSlot(_ name: String, _ index: Int) throws -> Slot {
    var configuration = Node.Configuration()
    let host = try options.grpcFolder.map { try GRPCHost(certificates: $0) }
    configuration.bind = "127.0.0.1:\(host?.port ?? 0)"
    configuration.dialer = host?.dialer
    configuration.name = name
    configuration.gossip = GossipConfiguration(options)
    // Don't log: the faults here are deliberate, and the scenario measures their effects.
    configuration.logSink = nil
    configuration.transport = options.isTCPOnly ? .streams : .datagramsAndStreams
    configuration.loop = loops[index % loops.count]
    if options.loss > 0 {
      configuration.sendLoss = SendLoss(rate: options.loss, seed: seeds.next())
    }
    let node = try CommandError.explaining("\(name) could not be started") {
      try Node(configuration)
    }
    host?.serve(node)
    if let downLog {
      node.watch(.down) { id in downLog.withLock { $0.append((MachineClock.now, index, id)) } }
    }
    return Slot(node: node, id: node.id, address: node.address, host: host)
  }

  func kill(_ node: Int, _ kind: KillMode) {
    slots[node].id = id(of: node)
    if kind == .silence {
      running(node).fallSilent()
    } else {
      slots[node].node.take()?.close()
      slots[node].host = nil
    }
    slots[node].isRunning = false
  }

  func join(_ nodes: [Int], through member: Int) {
    let address = "\(running(member).address)"
    for node in nodes.map(running) {
      Task { [failedJoins] in
        do throws(NodeError) {
          try await node.join([address])
        } catch {
          // Ignore a join that ended because the node left or was closed. That can happen as soon
          // as the other nodes know it, while its join is still running.
          guard error.code != .closed, error.code != .left else { return }
          failedJoins.withLock { $0.append("\(node.id.name) could not join: \(error)") }
        }
      }
    }
  }

  var problems: [String] { failedJoins.withLock { $0 } }

  func leave(_ node: Int) {
    let node = running(node)
    // Ignore errors: callers check whether the other nodes saw this node leave.
    Task { _ = try? await node.leave() }
  }

  @discardableResult
  func update(_ node: Int, _ changes: [Change]) throws -> Version {
    try CommandError.explaining("\(name(of: node)) refused a change") {
      try running(node).update(changes)
    }
  }
}

extension LoopbackCluster {
  var now: Instant { MachineClock.now }

  func id(of node: Int) -> MemberID {
    slots[node].isRunning ? running(node).id : slots[node].id
  }

  func read<Result>(_ node: Int, _ body: (borrowing Engine, Instant) -> Result) -> Result {
    running(node).runtime.inspectEngine(body)
  }

  func prometheusText(of node: Int) -> String? { running(node).metrics.prometheusText() }

  func measureRawPacketTree() throws -> Duration? {
    guard options.usesUDP else { return nil }
    tree = try tree ?? PacketTree(socketCount: options.nodes)
    return tree?.measure()
  }

  func recordDownReports() { downLog = Locked([]) }

  var downReports: [DownReport] { downLog?.withLock { $0 } ?? [] }

  func recordArrivals(at nodes: [Int]) {
    for node in nodes {
      let record: @Sendable (MemberID, Entry) -> Void = { [arrivals] owner, entry in
        arrivals.withLock {
          $0.append((MachineClock.now, node, owner.name, entry.key, entry.version))
        }
      }
      running(node).watch(.keySet, record) { _, members in
        for member in members {
          for entry in member.entries { record(member.id, entry) }
        }
      }
    }
  }

  func drainArrivals() -> [Arrival] {
    arrivals.withLock { arrivals in
      defer { arrivals = [] }
      return arrivals
    }
  }
}

// MARK: Network faults
extension LoopbackCluster {
  func split(_ sides: [[Int]]) {
    for (index, side) in sides.enumerated() {
      let others = sides.enumerated().flatMap { $0 == index ? [] : $1 }
      let unreachable = Set(others.map { slots[$0].address })
      for node in side where slots[node].isRunning { running(node).setUnreachable(unreachable) }
    }
  }

  func cutOneWay(_ links: [(source: Int, target: Int)]) {
    for (source, links) in Dictionary(grouping: links, by: { $0.source }) {
      running(source).setUnreachable(Set(links.map { slots[$0.target].address }))
    }
  }

  func heal() {
    for node in runningNodes { running(node).setUnreachable([]) }
  }

  func limitLinks(to speed: LinkSpeed) throws {
    throw CommandError("only simulated links have a speed")
  }

  func resetPacketPeaks() {
    meter = PeakMeter()
    samplePacketCounts()
  }

  func packetPeak(of nodes: [Int]) -> Int? { meter?.peak(of: nodes) }

  private func samplePacketCounts() {
    guard let meter, meter.isDue(now) else { return }
    let counts = runningNodes.map { ($0, metrics(of: $0).packetsOut) }
    self.meter?.add(Dictionary(uniqueKeysWithValues: counts), at: now)
  }
}

extension LoopbackCluster {
  /// Sleeps for at most 100 ms, and then performs due writes and samples the packet counters.
  private func sleepAndSample(_ time: TimeAmount) throws {
    let untilWrite = workload?.deadline.since(now) ?? .max
    MachineClock.sleep(Duration(min(time, untilWrite, .milliseconds(100))))
    try workload?.writeDue(to: self)
    samplePacketCounts()
  }

  func sleep(_ duration: Duration, _ onProgress: () -> Void) throws {
    let end = now + duration
    while case let left = end.since(now), left > .zero {
      try sleepAndSample(left)
      onProgress()
    }
  }

  func measureTimes(
    of nodes: [Int],
    since begin: Instant,
    limit: Duration,
    _ onProgress: (_ reachedCount: Int) -> Void,
    until isReached: (Int) -> Bool
  ) throws -> [Duration?] {
    var times = [Duration?](repeating: nil, count: nodes.count)
    var pending = Array(nodes.indices)
    var lastPollStart = begin
    while true {
      let pollStart = now
      pending.removeAll { index in
        guard isReached(nodes[index]) else { return false }
        times[index] = now.duration(since: begin)
        return true
      }
      let pollEnd = now
      guard !pending.isEmpty, pollEnd < begin + limit else {
        pollingErrors.append(pollEnd.duration(since: lastPollStart).milliseconds)
        return times
      }
      lastPollStart = pollStart
      onProgress(nodes.count - pending.count)
      let (pollTime, elapsed) = (pollEnd.since(pollStart), pollEnd.since(begin))
      try sleepAndSample(LoopbackCluster.pollDelay(after: pollTime, elapsed: elapsed))
    }
  }

  func observe(until end: Instant, _ visit: (_ node: Int) -> Bool) throws {
    while case let pollStart = now, pollStart < end {
      guard runningNodes.allSatisfy(visit) else { return }
      let duration = now.since(pollStart)
      let delay = LoopbackCluster.pollDelay(after: duration, elapsed: .max)
      try sleepAndSample(min(delay, end.since(now)))
    }
  }

  /// Returns how long to sleep before the next poll.
  ///
  /// `pollTime` is the duration of the last poll, and `elapsed` is the time since the wait began.
  ///
  /// Polls are slow when there are many nodes or a node's lock is contended. They are more frequent
  /// at the start of a wait, because an update can reach nearly all nodes within a millisecond.
  private static func pollDelay(after pollTime: TimeAmount, elapsed: TimeAmount) -> TimeAmount {
    let isBeginning = elapsed < .milliseconds(20)
    let delay = max(pollTime * (isBeginning ? 3 : 20), .microseconds(isBeginning ? 50 : 150))
    // In very large clusters, polling must not take much processor time away from the nodes.
    return min(delay, max(.milliseconds(1), pollTime * 4))
  }
}
