import GrapevineSimulation
import GrapevineCore

// Generates a run's random options from its seed: cluster size, network, workload, faults and
// limits.
extension Swarm {
  /// Generates all options from `seed`.
  package static func randomOptions(_ seed: UInt64) -> Options {
    var random = Xoshiro256(seed: seed ^ 0x5377_6172_6D00_0000)
    var options = Options()
    options.nodeCount = randomNodeCount(&random)
    options.conditions = randomConditions(&random)
    options.configuration = randomConfiguration(&random)
    options.work = randomWorkload(&random)
    if random.chance(1, outOf: 2) {
      // Exactly at the key size limit, or one byte over it.
      options.work.longKeySize = options.configuration.keySizeLimit + random.index(2)
    }
    options.faults = randomFaults(&random)
    options.drift = random.chance(1, outOf: 2) ? random.below(50_000) : 0
    if options.nodeCount <= 12 {
      if random.chance(1, outOf: 4) { makeBacklogged(&options, &random) }
    } else {
      reduceWorkload(&options)
    }
    switch random.below(10) {
    case 0, 1: makeHectic(&options, &random)
    case 2, 3, 4: makeCalm(&options, &random)
    default: break
    }
    var latencyRandom = Xoshiro256(seed: seed ^ 0x4661_7200)
    if options.profile == .usual, latencyRandom.chance(1, outOf: 6) {
      addWANLatency(&options, &latencyRandom)
    }
    var middleboxRandom = Xoshiro256(seed: seed ^ 0x426F_7800)
    if middleboxRandom.chance(1, outOf: 2) {
      options.faults.middlebox = Ratio(middleboxRandom.logUniform(in: 2...60), outOf: 1_000)
    }
    options.configuration.fastDetection = middleboxRandom.chance(7, outOf: 8)
    options.configuration.sendsOverConnections = seed % 4 == 3
    options.zones = ZonePlan(seed: seed)
    var loadRandom = Xoshiro256(seed: seed ^ 0x4C6F_6164_00)
    if options.nodeCount <= 40, loadRandom.chance(1, outOf: 3) {
      options.work.surgeSize = Int(loadRandom.logUniform(in: 3...20))
    }
    options.hasWriteTrial = loadRandom.chance(1, outOf: 8)
    options.core = [.everyone, .everyone, .living, .part][random.index(4)]
    if random.chance(1, outOf: 3) { options.finalCrashCount = 1 + random.index(options.nodeCount) }
    setNameLimit(&options, more: random.index(3 + options.nodeCount / 2))
    // As in FoundationDB, each fault site is enabled in only some runs, because a fault that is
    // always on could hide a bug forever. The hectic profile and large backlogs both produce
    // partial replicas, which then pass on their incomplete state.
    let hasPartialReplicas =
      options.profile == .hectic || options.configuration.compactThreshold == 10_000
    options.injectedFaultSites = randomFaultSites(hasPartialReplicas, &random)
    if options.injectedFaultSites.contains(.spuriousSuspicion) {
      // Use the default graces. With shorter ones, injected suspicions might be refuted too late.
      let defaults = GossipConfiguration()
      options.configuration.suspicionGrace = defaults.suspicionGrace
      options.configuration.singleSuspicionGrace = defaults.singleSuspicionGrace
    }
    return options
  }

  /// Generates the seed's options, overriding the node count or the length of the fault phase.
  ///
  /// The other options stay the same, so that a failure can be reproduced with fewer nodes.
  package static func randomOptions(
    _ seed: UInt64,
    nodeCount: Int?,
    safetyDuration: Duration?
  ) -> Options {
    var options = randomOptions(seed)
    if let nodeCount {
      let more = options.nameLimit - options.nodeCount
      options.nodeCount = nodeCount
      options.finalCrashCount = min(options.finalCrashCount, nodeCount)
      setNameLimit(&options, more: min(more, nodeCount))
    }
    if let safetyDuration { options.safetyDuration = safetyDuration }
    return options
  }

  /// Enables each fault injection site with a probability of 1 in 4.
  ///
  /// Most runs with partial replicas also get the sites that cause snapshots.
  private static func randomFaultSites(
    _ hasPartialReplicas: Bool,
    _ random: inout Xoshiro256
  ) -> [InjectedFaults.Site] {
    let forcesSnapshots = hasPartialReplicas && random.chance(3, outOf: 4)
    let sites: [InjectedFaults.Site] = [.eagerSnapshot, .eagerStream, .ignoredDigest]
    return InjectedFaults.Site.allCases.filter { site in
      random.chance(1, outOf: 4) || (forcesSnapshots && sites.contains(site))
    }
  }

  /// Allows `more` names than there are nodes at the start.
  ///
  /// If the run has a lowered member limit, that limit is set to exactly the number of names.
  private static func setNameLimit(_ options: inout Options, more: Int) {
    options.nameLimit = options.nodeCount + more
    if options.configuration.memberLimit < 100_000 {
      options.configuration.memberLimit = max(2, options.nameLimit)
    }
  }

  /// Returns a random cluster size, usually a small one.
  ///
  /// Most bugs in large clusters also show in small ones, which run a hundred times faster.
  private static func randomNodeCount(_ random: inout Xoshiro256) -> Int {
    switch random.below(100) {
    case 0: 1
    case 1..<60: 2 + random.index(6)
    case 60..<88: 8 + random.index(9)
    case 88..<97: 17 + random.index(24)
    default: 41 + random.index(60)
    }
  }

  // MARK: Network

  /// The longest time that a packet waits in a link's queue, in seconds.
  static let queueDelayLimit: UInt64 = 4

  static func randomConditions(_ random: inout Xoshiro256) -> NetworkConditions {
    var conditions = NetworkConditions()
    let mean = Duration.microseconds(Int64(100 + random.below(20_000)))
    switch random.below(3) {
    case 0: conditions.latency = .fixed(mean)
    case 1: conditions.latency = .uniform(.microseconds(50)...(mean * 2))
    default: conditions.latency = .exponential(floor: mean / 2, mean: mean)
    }
    if random.chance(2, outOf: 3) { conditions.loss = .percent(random.below(30)) }
    if random.chance(1, outOf: 2) { conditions.duplication = .percent(random.below(30)) }
    if random.chance(1, outOf: 2) { conditions.reordering = .percent(random.below(30)) }
    conditions.reorderingDelay = .milliseconds(Int64(1 + random.below(1_500)))
    if random.chance(1, outOf: 4) {
      conditions.datagramSizeLimit = 150 + random.index(1_000)
    }
    // Short queues drop packets. Long queues delay them, by at most `queueDelayLimit`.
    conditions.lineQueueLimit = random.logUniform(in: 2_000...262_144)
    let minimumRate = conditions.lineQueueLimit / queueDelayLimit
    if random.chance(1, outOf: 4) {
      conditions.nodeBandwidth = max(minimumRate, random.logUniform(in: 8_000...2_000_000))
    }
    if random.chance(1, outOf: 8) {
      conditions.linkBandwidth = max(minimumRate, random.logUniform(in: 4_000...1_000_000))
    }
    if random.chance(1, outOf: 2) {
      conditions.receiveBufferSize = Int(random.logUniform(in: 500...50_000))
    }
    if random.chance(1, outOf: 3) {
      conditions.streamWindow = Int(random.logUniform(in: 2_000...131_072))
    }
    if random.chance(1, outOf: 3) {
      conditions.streamTimeout = .milliseconds(Int64(1_000 + random.below(9_000)))
      conditions.retransmissionDelay = .milliseconds(Int64(20 + random.below(400)))
    }
    return conditions
  }

  // MARK: Workload

  private static func randomWorkload(_ random: inout Xoshiro256) -> Workload {
    var work = Workload()
    work.keyCount = 1 + random.below(random.chance(1, outOf: 2) ? 12 : 300)
    work.batchSize = 1 + random.below(random.chance(1, outOf: 2) ? 4 : 60)
    work.writeChance = .percent(random.logUniform(in: 1...100))
    work.deletion = .percent(5 + random.below(60))
    work.timeToLive = .percent(random.chance(1, outOf: 2) ? random.below(40) : 0)
    work.timeToLiveLimit = .milliseconds(Int64(random.logUniform(in: 10...20_000)))
    work.valueSizeLimit = Int(random.logUniform(in: 1...1_000))
    work.bigValue = .percent(random.chance(1, outOf: 2) ? random.below(10) : 0)
    work.bigValueSizeLimit = Int(random.logUniform(in: 1_000...100_000))
    if random.chance(1, outOf: 2) { work.replicationWaitChance = .percent(1 + random.below(10)) }
    return work
  }

  // MARK: Faults

  private static func randomFaults(_ random: inout Xoshiro256) -> Faults {
    var faults = Faults()
    // Each kind of fault is off in some runs, because one fault can hide another's effects.
    func perMille(_ range: ClosedRange<UInt64>, _ enabledPercent: UInt64 = 50) -> Ratio {
      random.chance(enabledPercent, outOf: 100)
        ? Ratio(random.logUniform(in: range), outOf: 1_000) : .never
    }
    faults.crash = perMille(1...60)
    faults.restart = perMille(5...100, 90)
    faults.pause = perMille(1...80)
    // Some pauses last long enough for the node to be declared down.
    faults.resume = perMille(5...100, 90)
    faults.join = perMille(2...50)
    faults.leave = perMille(1...30, 40)
    faults.nameConflict = perMille(2...15, 35)
    faults.partition = perMille(2...100)
    faults.partitionStability = .milliseconds(Int64(random.logUniform(in: 100...30_000)))
    faults.oneWay = .percent(random.below(101))
    faults.swizzle = perMille(2...20, 30)
    faults.link = perMille(2...100)
    faults.networkChange = perMille(2...20, 25)
    return faults
  }
}

// MARK: Node configuration
extension Swarm {
  private static func randomConfiguration(_ random: inout Xoshiro256) -> GossipConfiguration {
    var configuration = GossipConfiguration()
    configuration.interval = .milliseconds(Int64(100 + random.below(500)))
    configuration.maximumPacketSize = 512 + random.index(1_500)
    configuration.streamThreshold = 1_024 + random.index(40_000)
    configuration.streamTimeout = .milliseconds(Int64(1_000 + random.below(9_000)))
    configuration.compactThreshold = 1 + random.index(20)
    configuration.tombstoneAge = .milliseconds(Int64(random.below(4_000)))
    configuration.memberExpiry = .milliseconds(Int64(1_000 + random.below(8_000)))
    if random.chance(1, outOf: 5) { configuration.push = .off }
    randomizeDetection(&configuration, &random)
    randomizeLimits(&configuration, &random)
    return configuration
  }

  private static func randomizeDetection(
    _ configuration: inout GossipConfiguration,
    _ random: inout Xoshiro256
  ) {
    configuration.observerCount = 1 + random.index(4)
    configuration.suspicionThreshold = 4 + random.index(9)
    configuration.verificationLimit = 1 + random.index(10)
    configuration.relayCount = random.index(4)
    if random.chance(1, outOf: 2) {
      configuration.arrivalWindow = Int(random.logUniform(in: 4...128))
      configuration.silenceLimit = 5 + random.index(16)
      // Use at least 10 intervals. With a shorter grace, 25% loss could keep a suspect from
      // refuting in time.
      configuration.singleSuspicionGrace = 10 + random.index(11)
      configuration.suspicionGrace = 1 + random.index(4)
      configuration.flapPenaltySpan = random.index(200)
      configuration.healthLimit = 1 + random.index(10)
      configuration.relayLimit = Int(random.logUniform(in: 16...256))
    }
  }

  private static func randomizeLimits(
    _ configuration: inout GossipConfiguration,
    _ random: inout Xoshiro256
  ) {
    configuration.membershipPushLimit = 16 + random.index(50)
    if random.chance(1, outOf: 2) {
      configuration.pushFanout = 2 + random.index(15)
      configuration.pushRedundancy = 1 + random.index(4)
      configuration.pushHopLimit = Int(random.logUniform(in: 1...64))
      configuration.pushLimit = Int(random.logUniform(in: 1...1_000))
      configuration.pushPause = .milliseconds(Int64(random.below(100)))
    }
    if random.chance(1, outOf: 2) {
      configuration.burst = 1 + random.index(16)
      configuration.packetQueueLimit =
        random.chance(1, outOf: 2) ? 64 : Int(random.logUniform(in: 64...4_096))
      configuration.streamMemoryLimit = 1_048_576
      configuration.streamQueueLimit = Int(random.logUniform(in: 65_536...262_144))
      configuration.inboundStreamLimit = Int(random.logUniform(in: 1...64))
      configuration.outboundStreamLimit = 1 + random.index(8)
      configuration.joinLimit = Int(random.logUniform(in: 1...64))
      configuration.replicationWaitLimit = Int(random.logUniform(in: 1...64))
      // Leave room for the seed addresses that the harness adds, plus some that come from joins.
      configuration.seedLimit = 4 + random.index(20)
      configuration.nameCheckTimeout = .milliseconds(Int64(200 + random.below(3_000)))
    }
    if random.chance(1, outOf: 3) { configuration.memberLimit = 2 }
    if random.chance(1, outOf: 3) {
      configuration.entryLimit = Int(random.logUniform(in: 5...100))
    }
    if random.chance(1, outOf: 4) { configuration.valueSizeLimit = 500 + random.index(20_000) }
    if random.chance(1, outOf: 4) {
      configuration.memberTombstoneLimit = Int(random.logUniform(in: 1...4))
    }
    if random.chance(1, outOf: 8) {
      configuration.memberTombstoneLifetime = .milliseconds(
        Int64(random.logUniform(in: 1...60_000))
      )
    }
    // Keep the limit high enough for the key that `distinguishDuplicates()` writes.
    if random.chance(1, outOf: 3) {
      configuration.keySizeLimit = Int(random.logUniform(in: 5...4_000))
    }
    // A node at capacity never converges, so only every second node gets this limit, and the
    // convergence checks are relaxed.
    if random.chance(1, outOf: 3) {
      configuration.remoteStateLimit = Int(random.logUniform(in: 1...20_000))
    }
    if random.chance(1, outOf: 4) { configuration.label = "swarm" }
  }
}

// MARK: Special profiles
extension Swarm {
  /// Reduces the workload of large clusters, where replicating every write would make the run slow.
  private static func reduceWorkload(_ options: inout Options) {
    // Use the default `remoteStateLimit`. A node at capacity is offered the same state in every
    // exchange, which would dominate the run time.
    options.configuration.remoteStateLimit = GossipConfiguration().remoteStateLimit
    options.work.keyCount = min(options.work.keyCount, 30)
    options.work.batchSize = min(options.work.batchSize, 4)
    options.work.bigValueSizeLimit = min(options.work.bigValueSizeLimit, 20_000)
    options.work.longKeySize = min(options.work.longKeySize, 600)
  }

  /// Creates large backlogs that are sent entirely as datagrams, through a short packet queue.
  private static func makeBacklogged(_ options: inout Options, _ random: inout Xoshiro256) {
    options.configuration.burst = 64
    options.configuration.packetQueueLimit = 64
    options.configuration.maximumPacketSize = 512
    options.configuration.streamThreshold = 1_000_000
    options.configuration.entryLimit = 1_000_000
    // Avoid snapshots, which need a stream.
    options.configuration.compactThreshold = 10_000
    options.work.bigValue = .never
    options.work.longKeySize = 0
    options.configuration.remoteStateLimit = GossipConfiguration().remoteStateLimit
    options.work.keyCount = 100 + random.below(200)
    options.work.batchSize = 20 + random.below(100)
    options.work.valueSizeLimit = 200 + random.index(200)
    options.work.writeChance = .percent(50)
  }

  /// Sets a WAN latency, with a mean of up to half an interval.
  private static func addWANLatency(_ options: inout Options, _ random: inout Xoshiro256) {
    let maxMilliseconds = options.configuration.interval.wholeNanoseconds / 2_000_000
    let mean = Duration.milliseconds(Int64(random.logUniform(in: 20...max(20, maxMilliseconds))))
    options.conditions.latency =
      random.chance(1, outOf: 2) ? .fixed(mean) : .uniform(mean * 9 / 10...(mean * 11 / 10))
  }

  private static func makeHectic(_ options: inout Options, _ random: inout Xoshiro256) {
    options.profile = .hectic
    options.configuration.interval = .milliseconds(Int64(20 + random.below(100)))
    options.configuration.maximumPacketSize = 512
    options.configuration.streamThreshold = 1_000_000
    options.configuration.compactThreshold = 1 + random.index(3)
    options.configuration.tombstoneAge = .zero
    options.conditions.loss = .percent(random.below(20))
    options.conditions.duplication = .percent(30)
    options.conditions.reordering = .percent(50)
    options.conditions.reorderingDelay = .milliseconds(Int64(50 + random.below(500)))
    options.nodeCount = 2 + random.index(4)
    options.work.keyCount = 5 + random.below(40)
    options.work.batchSize = 1 + random.below(10)
    options.work.writeChance = .percent(90)
    options.faults.crash = .percent(1 + random.below(10))
    options.faults.restart = .percent(1 + random.below(10))
  }

  /// Models a typical cluster: a good network, default failure detection and one fault at a time.
  private static func makeCalm(_ options: inout Options, _ random: inout Xoshiro256) {
    let defaults = GossipConfiguration()
    options.profile = .calm
    let interval = 100 + Int64(random.below(400))
    var configuration = defaults
    configuration.interval = .milliseconds(interval)
    configuration.memberExpiry = .seconds(Int64(10 + random.below(50)))
    configuration.maximumPacketSize = options.configuration.maximumPacketSize
    configuration.streamThreshold = options.configuration.streamThreshold
    configuration.streamTimeout = options.configuration.streamTimeout
    configuration.compactThreshold = options.configuration.compactThreshold
    configuration.tombstoneAge = options.configuration.tombstoneAge
    configuration.push = options.configuration.push
    configuration.memberLimit = options.configuration.memberLimit
    configuration.keySizeLimit = options.configuration.keySizeLimit
    options.configuration = configuration
    let latency = Duration.microseconds(Int64(100 + random.below(UInt64(interval) * 40)))
    options.conditions = NetworkConditions()
    options.conditions.latency =
      random.chance(1, outOf: 2) ? .fixed(latency) : .uniform(.microseconds(50)...(latency * 2))
    options.conditions.loss = .percent(random.below(4))
    options.conditions.duplication = .percent(random.below(3))
    options.conditions.reordering = .percent(random.below(3))
    options.nodeCount = max(3, options.nodeCount)
    options.work.keyCount = 1 + random.below(20)
    options.work.batchSize = 1 + random.below(4)
    options.work.writeChance = .percent(random.below(30))
    options.faults = Faults()
    options.faults.episode = .percent(2 + random.below(8))
    options.drift = random.below(5_000)
  }
}

extension Xoshiro256 {
  /// Returns a number from `range` with a uniformly random bit length, so small values are common.
  mutating func logUniform(in range: ClosedRange<UInt64>) -> UInt64 {
    precondition(range.lowerBound > 0, "the size of 0 is none")
    func width(_ number: UInt64) -> UInt64 { UInt64(64 - number.leadingZeroBitCount) }
    let bits = self.number(in: width(range.lowerBound)...width(range.upperBound))
    let lower = max(range.lowerBound, 1 << (bits - 1))
    let upper = min(range.upperBound, 1 << (bits - 1) | ((1 << (bits - 1)) - 1))
    return self.number(in: lower...upper)
  }
}
