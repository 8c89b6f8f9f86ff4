import GrapevineCore
import Testing

/// Tests the traffic caused by a node whose memory limit is too small for its peers' state.
struct StateLimitTests {
  @Test func `state beyond the memory limit is fetched at most once per peer in 25 seconds`()
    throws
  {
    var configuration = GossipConfiguration()
    var pump = Pump()
    for index in 0..<3 { _ = pump.add("node-\(index)", configuration) }
    for index in 1..<3 { _ = pump.join(index, to: 0) }
    let value = [UInt8](repeating: 7, count: 10_000)
    let changes = (0..<20).map { Change.set(key: "key-\($0)", value: value) }
    _ = try pump.engines[0].update(changes, now: pump.now)
    pump.run(for: .seconds(5))
    #expect(pump.engines.allSatisfy { $0.fingerprint == pump.engines[0].fingerprint })

    configuration.remoteStateLimit = 100_000
    let small = pump.add("small", configuration)
    _ = pump.join(small, to: 0)
    pump.run(for: .seconds(25))
    #expect(pump.engines[small].liveMemberCount == 4)
    let size = 20 * value.count
    #expect(pump.engines[small].metrics.streamBytesIn < 3 * size * 11 / 10)
  }
}
