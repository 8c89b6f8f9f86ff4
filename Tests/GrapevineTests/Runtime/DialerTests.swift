import TestSupport
import Grapevine
import GrapevineTesting
import GrapevineTransport
import TestNodes
import Testing

@Suite(.inTurn, .timeLimit(.minutes(5))) struct DialerTests {
  private let transport = DirectTransport()

  private func cluster(
    of count: Int,
    _ adjust: (inout Node.Configuration) -> Void = { _ in }
  ) async throws -> [Node] {
    let nodes = try (1...count).map { number in
      try transport.start(number) {
        keepConnections(&$0)
        adjust(&$0)
      }
    }
    for node in nodes.dropFirst() { try await node.join(["\(nodes[0].address)"]) }
    try await eventually("all know all") { nodes.allSatisfy { $0.liveMemberCount == count } }
    return nodes
  }

  /// Collects the logged reasons for failed dials.
  private final class FailureLog: LogSink {
    let minimumLevel = LogLevel.warning
    let reasons = Locked<[String]>([])

    func log(_ record: LogRecord) {
      guard record.message == "could not open a stream" else { return }
      reasons.withLock { $0 += record.fields.filter { $0.name == "reason" }.map(\.value) }
    }
  }

  @Test func `Large state and large questions travel over a custom transport`() async throws {
    let nodes = try await cluster(of: 3, stopTimers)
    defer { for node in nodes { node.close() } }
    let large = (0..<300_000).map { UInt8(truncatingIfNeeded: $0 / 7) }
    try nodes[0].update((0..<5).map { .set(key: "\($0)", value: Array(large.prefix(60_000))) })
    try await eventually("all hold it") {
      nodes.allSatisfy { $0.fingerprint == nodes[0].fingerprint }
    }
    #expect(nodes[2].value(of: "4", member: "node-1") == Array(large.prefix(60_000)))

    let question = ClusterQuestion<[UInt8], [UInt8]>("reverse")
    _ = try nodes[1].answer(question) { bytes, _ in bytes.reversed() }
    let answer = try await nodes[0].ask(question, large, to: "node-2", timeout: testTimeout)
    #expect(answer == large.reversed())
  }

  @Test func `A leave is acknowledged, and its dials end with the nodes`() async throws {
    let nodes = try await cluster(of: 3, stopTimers)
    #expect(try await !nodes[2].leave().acknowledged.isEmpty)
    for node in nodes { node.close() }
    try await eventually("all dials have ended") { transport.openCount == 0 }
  }

  @Test func `A crash is detected, and no dial outlives its node`() async throws {
    let nodes = try await cluster(of: 2)
    nodes[1].close()
    try await eventually("it is down") { nodes[0].member(named: "node-2")?.isDown == true }
    #expect(nodes[0].metrics.detections.exit == 0)
    for node in nodes { node.close() }
    try await eventually("all dials have ended") { transport.openCount == 0 }
    let stream = ByteStream(reading: AsyncThrowingStream { nil }) { _ in }
    let error = await #expect(throws: NodeError.self) { try await nodes[0].accept(stream) }
    #expect(error?.code == .closed)
  }

  private struct Stalling: StreamAcceptor {
    func accept(_ stream: ByteStream, from source: Endpoint?) async throws {
      try await Task.sleep(for: .seconds(3_600))
    }
  }

  @Test(.slow) func `A dial that hangs is logged`() async throws {
    let log = FailureLog()
    transport.serve(Stalling(), at: try #require(Endpoint("192.0.2.9:443")))
    let node = try transport.start(1) { ($0.logSink, $0.seedAddresses) = (log, ["192.0.2.9:443"]) }
    defer { node.close() }
    try await eventually("it logs") { log.reasons.withLock { !$0.isEmpty } }
    #expect(log.reasons.withLock { $0 } == ["the server didn't answer in time"])
  }

  @Test func `A dial that never returns delays no other`() async throws {
    let nodes = try await cluster(of: 2)
    defer { for node in nodes { node.close() } }
    transport.serve(Stalling(), at: try #require(Endpoint("192.0.2.9:443")))
    let late = try transport.start(3, keepConnections)
    defer { late.close() }
    // The call itself waits for both addresses.
    let joining = Task { try await late.join(["192.0.2.9:443", "\(nodes[0].address)"]) }
    defer { joining.cancel() }
    try await eventually("it knows all") { late.liveMemberCount == 3 }
  }

  @Test func `A failing dial is logged once per reason, truncated to 300 characters`() async throws
  {
    struct Refusing: StreamAcceptor, Error, CustomStringConvertible {
      let description = String(repeating: "x", count: 1_000)
      func accept(_ stream: ByteStream, from source: Endpoint?) throws { throw self }
    }
    let log = FailureLog()
    let node = try transport.start(1) {
      $0.logSink = log
      $0.seedAddresses = ["192.0.2.9:443"]
    }
    defer { node.close() }
    try await eventually("it tries again") { transport.dialCount >= 3 }
    transport.serve(Refusing(), at: try #require(Endpoint("192.0.2.9:443")))
    try await eventually("it logs the next") { log.reasons.withLock { $0.count >= 2 } }
    #expect(log.reasons.withLock { $0 } == ["NobodyListens()", String(repeating: "x", count: 300)])
  }

  @Test func `Dial failures are remembered for up to 1,024 addresses`() {
    var failures = DialFailures()
    func isLogged(_ number: UInt32) -> Bool {
      failures.record(CancellationError(), at: Endpoint(ipv4: number, port: 443)) != nil
    }
    #expect((1...1_024).allSatisfy(isLogged))
    #expect([1, 1_024, 1_025, 1].map(isLogged) == [false, false, true, true])
  }

  @Test func `A node rejects a stream as busy when 1,024 are already waiting`() async throws {
    let node = try transport.start(1)
    // From now on, its event loop accepts no streams.
    node.fallSilent()
    let codes = await withTaskGroup(of: NodeError.Code?.self) { group in
      for _ in 0...1_024 {
        group.addTask {
          do {
            try await node.accept(ByteStream(reading: AsyncThrowingStream { nil }) { _ in })
            return nil
          } catch {
            return (error as? NodeError)?.code
          }
        }
      }
      let first = await group.next() ?? nil
      node.close()
      return await group.reduce(into: [first]) { $0.append($1) }
    }
    #expect(codes == [.busy] + Array(repeating: nil, count: 1_024))
  }

  @Test func `A dialer's streams are opened in turns, and stay open longer`() {
    var configuration = Node.Configuration()
    configuration.dialer = transport
    #expect(configuration.effectiveTunnelLimits?.idleTime == .seconds(300))
    #expect(configuration.effectiveTunnelLimits?.inboundIdleTime == .seconds(600))
    #expect(configuration.effectiveTunnelLimits?.handshakeLimit == 4)
    #expect(configuration.effectiveTunnelLimits?.openTimeout == .seconds(10))
  }

  @Test func `Invalid combinations of a dialer and other settings are refused`() async throws {
    let port = #expect(throws: NodeError.self) { try transport.start(1) { $0.bind = ":0" } }
    #expect(port?.description.contains("your server") == true)
    let page = #expect(throws: NodeError.self) { try transport.start(1) { $0.statusPage = .local } }
    #expect(page?.description.contains(".embedded") == true)

    let plain = try makeNode("plain", on: MemoryNetwork())
    defer { plain.close() }
    let stream = ByteStream(reading: AsyncThrowingStream { nil }) { _ in }
    let error = await #expect(throws: NodeError.self) { try await plain.accept(stream) }
    #expect(error?.code == .invalidConfiguration)
  }

  @Test func `An application can serve the embedded status page itself`() throws {
    let node = try transport.start(1) { $0.statusPage = .embedded }
    let off = try transport.start(2)
    defer { for node in [node, off] { node.close() } }
    try node.set("a b", "seen")
    func text(_ target: String) -> String {
      String(decoding: node.statusPageResponse(for: target).body, as: UTF8.self)
    }
    #expect(text("/members/node-1?key=a%20b").contains("seen"))
    #expect(text("/changes?after=0").contains("keySet"))
    let page = node.statusPageResponse(for: "/")
    #expect(page.status == 200)
    #expect(page.headers.contains { $0 == ("Content-Type", "text/html; charset=utf-8") })
    #expect(page.headers.contains { $0.name == "Content-Security-Policy" })
    #expect(
      ["/%zz", "/none", ""].map { node.statusPageResponse(for: $0).status } == [400, 404, 404]
    )
    #expect(off.statusPageResponse(for: "/").status == 404)
  }
}
