import TestSupport
import Grapevine
import GrapevineEncryption
import GrapevineTransport
import Testing

@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct LogTests {
  /// A sink that stores the records it receives.
  private final class Sink: LogSink {
    let minimumLevel: LogLevel
    private let kept = Locked<[LogRecord]>([])
    private let beforeKeeping: @Sendable () -> Void

    init(_ minimumLevel: LogLevel = .debug, beforeKeeping: @escaping @Sendable () -> Void = {}) {
      self.minimumLevel = minimumLevel
      self.beforeKeeping = beforeKeeping
    }

    var records: [LogRecord] { kept.withLock { $0 } }

    func log(_ record: LogRecord) {
      beforeKeeping()
      kept.withLock { $0.append(record) }
    }

    func has(_ level: LogLevel, _ message: String, _ member: MemberID) -> Bool {
      records.contains { record in
        record.level == level && record.message == message
          && record.fields.contains { $0.value == member.description }
      }
    }
  }

  @Test func `A node logs its start, its close, and member and key changes`() async throws {
    let sink = Sink()
    let a = try makeNode("a") {
      $0.logSink = sink
      stopTimers(&$0)
    }
    let b = try makeNode("b", stopTimers)
    try await b.join([a.address.description])
    try b.set("key", "value")
    try await eventually("a has the key") { a.stateVersion(ofMember: "b") == 1 }
    try await b.leave()
    try await eventually("a knows") { a.member(named: "b")?.hasLeft == true }
    a.close()
    try await eventually("the sink is told") { sink.records.last?.message == "closed" }
    #expect(
      sink.records.map(\.message)
        == ["started", "member joined", "key set", "member left", "closed"]
    )
    #expect(sink.records.allSatisfy { $0.node == "a" })
    let joined = try #require(sink.records.first { $0.message == "member joined" })
    #expect(joined.level == .info)
    #expect(joined.fields.map(\.name) == ["member"])
    #expect(joined.description == "info a: member joined member=\(b.id)")
  }

  @Test func `A node logs crashes, restarts and announced leaves`() async throws {
    let sink = Sink(.info)
    let a = try makeNode("a") { $0.logSink = sink }
    let others = try ["b", "c"].map { try makeNode($0) }
    for other in others { try await other.join([a.address.description]) }
    try await eventually("all know all") { a.liveMemberCount == 3 }
    let crashed = others[1].id
    try await crash(others[1], seenBy: [a])
    try await eventually("the crash is told") { sink.has(.warning, "member is down", crashed) }
    let next = try makeNode("c")
    try await next.join([a.address.description])
    try await eventually("the restart is told") { sink.has(.info, "member restarted", next.id) }
    try others[0].announceLeaving()
    try await eventually("the announcement is told") {
      sink.has(.info, "member is leaving", others[0].id)
    }
  }

  @Test(.slow) func `A node logs lost packets, and keeps their sender live`() async throws {
    let sink = Sink(.info)
    // The warning takes four probes by stream, of which a busy machine can delay one.
    let a = try makeNode("a") { ($0.logSink, $0.gossip.suspicionGrace) = (sink, 60) }
    for name in ["b", "c"] { try await makeNode(name).join([a.address.description]) }
    // This node's streams get through, but all its packets are lost.
    let mute = try makeNode("mute") { $0.sendLoss = SendLoss(rate: 1, seed: 1) }
    try await mute.join([a.address.description])
    try await eventually("the lost packets are told") {
      sink.has(.warning, "packets do not get through, streams do", mute.id)
    }
    #expect(!sink.has(.warning, "member is down", mute.id))
    #expect(a.member(named: "mute")?.isLive == true)
  }

  @Test func `A crash from before a node joined is no warning`() async throws {
    let (a, b) = (try makeNode("a"), try makeNode("b"))
    try await b.join([a.address.description])
    try await eventually("a knows b") { a.liveMemberCount == 2 }
    try await crash(b, seenBy: [a])
    try await eventually("b is down") { a.member(named: "b")?.isDown == true }
    let sink = Sink(.info)
    let newcomer = try makeNode("c") { $0.logSink = sink }
    defer { for node in [a, newcomer] { node.close() } }
    try await newcomer.join([a.address.description])
    try await eventually("the crash is logged") { sink.has(.info, "member is down", b.id) }
    #expect(!sink.has(.warning, "member is down", b.id))
  }

  @Test func `Rejected plaintext packets are logged once with their sender, and listed`()
    async throws
  {
    let sink = Sink(.info)
    let sealed = try makeNode("a") {
      stopTimers(&$0)

      $0.logSink = sink
      $0.sealer = try? TestKeyring(.random())
    }
    let seed = sealed.address.description
    // The plaintext node keeps contacting its seed.
    let plain = try makeNode("b") { $0.seeds = { [seed] } }
    try await eventually("some are refused") {
      try #require(sealed.sealingMetrics).refusedPackets[.plain] >= 8
    }
    try await eventually("it is listed") { sealed.problems.map(\.subject) == ["127.0.0.1"] }
    try await eventually("it is logged") { sink.records.contains { $0.level == .warning } }
    let told = sink.records.filter { $0.message == "refused a packet" }
    #expect(told.allSatisfy { $0.level == .warning && $0.fields.first?.value == "plain" })
    let warnings = sink.records.filter { $0.level == .warning }
    #expect(warnings.map { $0.fields.first { $0.name == "sender" }?.value } == ["127.0.0.1"])
    #expect(sink.records.first?.fields.last?.value == "require")
    #expect(plain.memberCount == 1)
  }

  @Test func `A failed join logs one record per address, at debug level for seeds`() async throws {
    let gone = try makeNode("gone")
    let address = gone.address.description
    gone.close()
    let sink = Sink()
    func failures() -> [LogRecord] { sink.records.filter { $0.message == "could not join" } }
    let a = try makeNode("a") { $0.logSink = sink }
    await #expect(throws: NodeError.self) { try await a.join([address, "nonsense:x"]) }
    a.close()
    try await eventually("all was told") { sink.records.last?.message == "closed" }
    #expect(failures().map(\.level) == [.warning, .warning])
    #expect(failures().allSatisfy { $0.fields.map(\.name) == ["address", "reason"] })
    #expect(failures().map { $0.fields[0].value } == [address, "nonsense:x"])
    // Seeds are retried repeatedly, so their failures are logged at debug level.
    let seedSink = Sink()
    let b = try makeNode("b") {
      $0.logSink = seedSink
      $0.seeds = { [address] }
    }
    try await eventually("the seed's is told") {
      seedSink.records.contains { $0.message == "could not join" }
    }
    // A warning says that no seed answers.
    try await eventually("it says that it is alone") {
      seedSink.records.contains { $0.message.hasPrefix("no other node answers") }
    }
    b.close()
    let alone = try #require(seedSink.records.first { $0.message.hasPrefix("no other node") })
    #expect(alone.level == .warning && alone.fields[0].value.hasPrefix("\(address): "))
    let record = try #require(seedSink.records.first { $0.message == "could not join" })
    #expect(record.level == .debug && record.fields.map(\.name) == ["address", "reason"])
    #expect(record.fields[0].value == address && record.fields[1].value != "")
  }

  @Test func `Every sink gets names and keys with control characters escaped`() async throws {
    let sink = Sink()
    let a = try makeNode("a\u{7}") { $0.logSink = sink }
    let b = try makeNode("b\u{1b}[2J")
    try await b.join([a.address.description])
    try b.set("one\ntwo", "value")
    try await eventually("the key is logged") { sink.records.contains { $0.message == "key set" } }
    let record = try #require(sink.records.first { $0.message == "key set" })
    #expect(record.node == #"a\u{7}"#)
    #expect(record.fields.map(\.value) == [#"b\u{1b}[2J#\#(b.id.generation)"#, #"one\ntwo"#])
  }

  @Test func `A sink receives no records below its minimum level`() async throws {
    let sink = Sink(.error)
    let a = try makeNode { $0.logSink = sink }
    let b = try makeNode()
    try await b.join([a.address.description])
    a.close()
    #expect(sink.records == [])
  }

  @Test func `A blocked sink doesn't delay gossip and learns that records were dropped`()
    async throws
  {
    let gate = Gate()
    let sink = Sink { gate.pass() }
    let a = try makeNode("a") { $0.logSink = sink }
    let b = try makeNode("b")
    try await b.join([a.address.description])
    try await eventually("the sink sleeps") { gate.hasVisitor }
    for index in 0..<2_000 { try b.set("key-\(index)", "value") }
    try await eventually("gossip goes on") { a.stateVersion(ofMember: "b") == 2_000 }
    gate.open()
    try await eventually("the sink is told of the gap") {
      sink.records.contains { $0.message == "log records were dropped" }
    }
    #expect(sink.records.count < 1_100)
  }
}
