import GrapevineCore
import TestSupport
import Testing

@Suite(.computing) struct InventedMemberTests {
  @Test func `1600 invented members expire over time`() throws {
    var configuration = GossipConfiguration()
    configuration.memberExpiry = .seconds(1)
    var pump = Pump()
    for name in ["victim", "b", "c"] { _ = pump.add(name, configuration) }
    for index in 1...2 { _ = pump.join(index, to: 0) }
    pump.run(for: .seconds(6))
    for first in stride(from: 0, to: 1_600, by: 10) {
      let ids = (first..<first + 10).map { MemberID(name: "invented-\($0)", generation: 1) }
      let sections = ids.flatMap { FakePeer.section(of: $0) }
      let packet = FakePeer(id: ids[0]).packet(.delta, [0] + sections)
      pump.engines[0].hear(packet, from: FakePeer.endpoint, now: pump.now)
    }
    #expect(pump.engines[0].memberCount == 1_603)

    // Among so many members, the real ones can take minutes to find each other.
    try pump.set(0, "key", "value")
    try pump.set(1, "key", "value")
    pump.run(for: .seconds(240))
    #expect(pump.engines[2].entry("key", of: "victim") != nil)
    #expect(pump.engines[0].entry("key", of: "b") != nil)
    pump.run(for: .seconds(360))
    #expect(pump.engines.map(\.memberCount) == [3, 3, 3])
  }
}
