import GrapevineCore
import Testing

/// Tests a compaction bound that the owner never set.
struct ForgedCompactionTests {
  @Test(arguments: [(0, .max), (5, 3)] as [(Int, Version)])
  func `an owner raises its generation if a replica has a forged compaction bound`(
    keyCount: Int,
    bound: Version
  ) throws {
    var pump = Pump()
    let owner = pump.add("owner")
    let replica = pump.add("replica")
    _ = pump.join(owner, to: replica)
    for index in 0..<keyCount { try pump.set(owner, "key-\(index)", "value") }
    pump.run(for: .seconds(2))
    let key = MemberKey(pump.engines[owner].localID)
    let forged = HandMadeSection(compacted: bound, end: 0).bytes(key)
    pump.engines[replica].hear(FakePeer().packet(.delta, [0] + forged), now: pump.now)
    pump.settle()
    try pump.set(owner, "key", "value")
    pump.run(for: .seconds(5))
    #expect(pump.engines[owner].localID.generation > 1)
    #expect(pump.engines[replica].entry("key", of: "owner")?.text == "value")
    #expect(pump.engines[owner].fingerprint == pump.engines[replica].fingerprint)
  }
}
