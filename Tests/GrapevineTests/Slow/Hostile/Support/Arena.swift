import TestSupport
import Glibc
import Grapevine
import GrapevineCore
import GrapevineTransport
import Testing

/// A cluster for attack tests: a victim node in a child process and two honest nodes in this one.
struct Arena: Sendable {
  /// The number of bytes by which the victim's memory may grow.
  static let memoryLimit = 32 << 20
  /// The growth that may remain after an attack, for larger tables and members that haven't
  /// expired.
  static let memoryRest = 6 << 20
  /// The victim's stream timeout.
  static let streamTimeout = Duration.milliseconds(hasFullSize ? 10_000 : 1_000)
  /// How long the victim may keep what an attack has made it allocate.
  ///
  /// Where handshakes are slow, a dial that nobody answers may take 18 s, after waiting its turn.
  static let releaseLimit: Duration = streamTimeout * 6 + .seconds(20)
  /// The interval for a victim that an attack can stall for a second, under a sanitizer or when a
  /// debug build on a busy machine receives megabytes.
  static let longInterval = Duration.milliseconds(hasFullSize ? 500 : 400)
  static let interval = hasFullSize || isSanitized ? longInterval : .milliseconds(100)

  /// Whether `FULL=1` selects the sizes that the defaults are designed for, which take minutes.
  static var hasFullSize: Bool { getenv("FULL") != nil }

  /// Whether a sanitizer is active, which uses more memory than any attack.
  static let isSanitized = dlsym(nil, "__asan_init") != nil || dlsym(nil, "__tsan_init") != nil

  let victim: ChildNode
  let honest: [Node]
  let target: Endpoint
  /// The victim's ID when the attack began.
  let victimID: MemberID
  let watch: ProcessWatch
  /// The transport that all three nodes use.
  let transport: Node.Transport
  /// The time that an update may take to replicate.
  private let updateLimit: Duration
  private let downs: Locked<[MemberID]>
  /// Failures from the attacker's thread, which has no test context to record them in.
  private let complaints = Locked<[String]>([])

  /// Starts the cluster; `options` apply to the victim, `sealer` and `fastDetection` to the others.
  init(
    options: [String] = [],
    sealer: (any PacketSealer)? = nil,
    transport: Node.Transport = .datagramsAndStreams,
    fastDetection: Bool = true,
    interval: Duration = Self.interval,
    expiry: Duration = .seconds(1),
    updateLimit: Duration = .seconds(40)
  ) async throws {
    self.transport = transport
    self.updateLimit = updateLimit
    let timeout = Self.streamTimeout.wholeNanoseconds / 1_000_000
    victim = try ChildNode(
      "victim",
      interval: interval,
      expiry: expiry,
      options: ["stream-timeout=\(timeout)"] + options
        + (transport == .streams ? ["tcp-only"] : []),
      // With per-thread heaps, malloc_trim(3) would leave megabytes of free memory resident.
      launcher: ["env", "MALLOC_ARENA_MAX=1"]
    )
    let address = try await victim.address()
    target = try #require(Endpoint(address))
    let downs = Locked<[MemberID]>([])
    self.downs = downs
    var honest: [Node] = []
    for name in ["honest-b", "honest-c"] {
      let node = try makeNode(name) {
        $0.gossip.interval = interval
        $0.gossip.memberExpiry = expiry
        $0.gossip.fastDetection = fastDetection
        $0.sealer = sealer
        $0.transport = transport
      }
      node.watch(.down) { member in downs.withLock { $0.append(member) } }
      try await node.join([address])
      honest.append(node)
    }
    self.honest = honest
    try await eventually("all know all") { honest.allSatisfy { $0.liveMemberCount == 3 } }
    victimID = try #require(honest[0].member(named: "victim")?.id)
    let words = try await victim.ask("process", answer: "process").words
    watch = ProcessWatch(process: try #require(pid_t(words[1])))
    try await exchange()
    // Let the victim settle, because a new node yields its name to anyone who claims it was first.
    for _ in 0..<400 {
      guard try await counter("heartbeats") < 8 else { break }
      try await Task.sleep(for: .milliseconds(100))
    }
    // Connections that open during an attack would look like leaked descriptors.
    try await eventually("the others have their liveness connections") {
      !fastDetection || honest.allSatisfy { $0.metrics.livenessConnectionCount == 2 }
    }
  }

  /// Replicates one update to the victim and one from it, and returns the longer time.
  @discardableResult
  func exchange(within limit: Duration? = nil) async throws -> TimeAmount {
    let start = MonotonicClock.now()
    let text = "\(start.nanoseconds)"
    try honest[0].set("news-\(text)", text)
    victim.tell("set answer \(text)")
    var times: [TimeAmount?] = [nil, nil]
    try await eventually("news pass both ways", within: limit ?? updateLimit) {
      if times[0] == nil, let line = hasHeard("news-\(text)", of: "honest-b", after: start) {
        times[0] = line.time.since(start)
      }
      if times[1] == nil, honest[1].text(of: "answer", member: "victim") == text {
        times[1] = MonotonicClock.now().since(start)
      }
      return times[0] != nil && times[1] != nil
    }
    return max(times[0] ?? .zero, times[1] ?? .zero)
  }

  private func hasHeard(_ key: String, of name: String, after time: Instant) -> ChildNode.Line? {
    victim.lines.last { line in
      line.time > time && line.words.count == 4 && line.words[1] == "set"
        && line.words[2].hasPrefix(name + "#") && line.words[3] == key[...]
    }
  }

  /// The number of times that one of the three nodes declared another of them down.
  var falseDownCount: Int {
    let members = ["victim", "honest-b", "honest-c"]
    let here = downs.withLock { $0 }.count { members.contains($0.name) }
    return here
      + victim.lines.count { line in
        line.text.hasPrefix("event down ")
          && members.contains { line.words[2].hasPrefix($0 + "#") }
      }
  }

  /// Returns an attacker that has introduced itself, so that the victim acts on its packets.
  func admit(_ attacker: Forger) throws -> Forger {
    let (socket, key) = (RawDatagrams(), MemberKey(victimID))
    let replies = socket.send([attacker.heartbeat()], to: target, of: key)
    let question = try #require(replies.first { $0[3] == PacketKind.ping.rawValue })
    // An ack begins like the ping that it answers.
    let body = question.dropFirst(PacketHeader.size).prefix(Forger.pingBody(key, 0).count)
    let introduction = Introduction(flags: .vouches)
    let section = Forger.section(attacker.id, isNamed: false, nil, introduction: introduction)
    let answers = socket.send([attacker.packet(.ack, body + section)], to: target, of: key)
    try #require(answers.contains { $0[3] == PacketKind.heartbeat.rawValue })
    return attacker
  }

  /// Records a failure from the attacker's thread; the test fails when the attack is over.
  func complain(_ complaint: String) {
    complaints.withLock { $0.append(complaint) }
  }

  /// Returns the victim's counter named `word`.
  func counter(_ word: Substring) async throws -> Int {
    let words = try await victim.ask("counters", answer: "counters").words
    let index = try #require(words.firstIndex(of: word))
    return try #require(Int(words[index + 1]))
  }

  /// Returns the resources that the victim has allocated for peers, by name.
  func holdings() async throws -> [Substring: Int] {
    let words = try await victim.ask("holdings", answer: "holdings").words.dropFirst()
    var held: [Substring: Int] = [:]
    for (name, value) in zip(words, words.dropFirst()) { held[name] = Int(value) }
    return held.filter { Int($0.key) == nil }
  }

  /// Returns the victim's private memory after it has returned free memory to the system.
  func memoryInUse() async throws -> Int {
    try await victim.ask("trim", answer: "trimmed")
    return watch.privateMemory
  }

  /// The victim's latest output, for failure messages.
  var transcript: String { victim.lines.suffix(40).map(\.description).joined(separator: "\n") }
}

/// The measurements taken during an attack.
struct Damage {
  var memoryBefore = 0
  /// The memory before the attack, excluding free memory.
  var memoryInUseBefore = 0
  var memoryPeak = 0
  var descriptorsBefore = 0
  /// The longest replication time during the attack.
  var slowestUpdate = TimeAmount.zero
  var newsCount = 0

  var growth: Int { memoryPeak - memoryBefore }
}

extension Arena {
  /// Runs an attack on a separate thread and checks the invariants that hold for every attack.
  ///
  /// Memory stays within its limit, updates replicate during and after the attack, and no
  /// descriptor leaks. Unless `allowsDowns` is set, no honest node is declared down.
  @discardableResult
  func withstand(
    _ name: String,
    allowsDowns: Bool = false,
    sourceLocation: SourceLocation = #_sourceLocation,
    _ attack: @escaping @Sendable () -> Void
  ) async throws -> Damage {
    var damage = Damage()
    damage.memoryInUseBefore = try await memoryInUse()
    damage.memoryBefore = watch.memory
    damage.descriptorsBefore = watch.descriptorCount
    watch.resetPeak()
    let isOver = Locked(false)
    try NativeThread.start(name: "attacker") {
      attack()
      isOver.withLock { $0 = true }
    }
    repeat {
      damage.slowestUpdate = max(damage.slowestUpdate, try await exchange())
      damage.newsCount += 1
      // Pace the updates, so that they don't become an attack themselves.
      try await Task.sleep(for: .milliseconds(20))
    } while !isOver.withLock { $0 }
    let after = try await exchange()
    damage.memoryPeak = watch.memoryPeak
    let downs = falseDownCount
    report(
      """
      hostile: \(name): memory \(Self.mebibytes(damage.memoryBefore)) + \
      \(Self.mebibytes(damage.growth)) of \(Self.mebibytes(Self.memoryLimit)) MiB, \
      \(damage.newsCount) news in at most \(damage.slowestUpdate.wholeMilliseconds) ms, \
      after it \(after.wholeMilliseconds) ms, false downs \(downs)
      """
    )
    let complaints = complaints.withLock { $0 }
    #expect(complaints == [], "\(name)", sourceLocation: sourceLocation)
    #expect(damage.memoryBefore > 0)
    let isWithinLimit = damage.growth <= Self.memoryLimit || Self.isSanitized
    #expect(isWithinLimit, "\(name)", sourceLocation: sourceLocation)
    if !allowsDowns { #expect(downs == 0, "\(transcript)", sourceLocation: sourceLocation) }
    try await eventually("\(name): descriptors are free", within: Self.releaseLimit) {
      watch.descriptorCount <= damage.descriptorsBefore + 2
    }
    try await expectRelease(name, damage, sourceLocation: sourceLocation)
    return damage
  }

  /// Expects the victim to release everything it allocated for the attacker, except members, which
  /// expire later.
  private func expectRelease(
    _ name: String,
    _ damage: Damage,
    sourceLocation: SourceLocation
  ) async throws {
    // The limits allow for the honest nodes' traffic.
    let limits: [(name: Substring, most: Int)] = [
      ("streams", 4), ("streamBytes", 1 << 16), ("stagedBytes", 0), ("packets", 16),
      ("questions", 32), ("buried", 4_096),
    ]
    let end = MonotonicClock.now() + Self.releaseLimit
    var held = try await holdings()
    var rest = try await memoryInUse() - damage.memoryInUseBefore
    func isReleased() -> Bool {
      limits.allSatisfy { limit in held[limit.name, default: .max] <= limit.most }
        && (rest <= Self.memoryRest || Self.isSanitized)
    }
    while !isReleased(), MonotonicClock.now() < end {
      try await Task.sleep(for: .milliseconds(50))
      held = try await holdings()
      rest = try await memoryInUse() - damage.memoryInUseBefore
    }
    report("hostile: \(name): then \(Self.mebibytes(rest)) MiB more in use than before, \(held)")
    #expect(isReleased(), "\(name): \(rest) bytes, \(held)", sourceLocation: sourceLocation)
  }

  private static func mebibytes(_ bytes: Int) -> String {
    let tenths = bytes * 10 / (1 << 20)
    return "\(tenths / 10).\(abs(tenths % 10))"
  }
}
