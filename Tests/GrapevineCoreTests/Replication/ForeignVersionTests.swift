import GrapevineCore
import Testing

/// Tests a replica that stores part of what another process wrote under the owner's identity.
///
/// That process is gone, and the owner never writes the version that the replica waits for.
@Suite struct ForeignVersionTests {
  /// The incomplete section that the replica received, while the owner is at version 9.
  struct Remnant: CustomTestStringConvertible {
    let testDescription: String
    let version: Version
    let compacted: Version
  }

  private static let remnants = [
    Remnant(testDescription: "it refuses the owner's snapshot", version: 4, compacted: 6),
    Remnant(testDescription: "nobody may offer it anything", version: 4, compacted: 15),
    Remnant(testDescription: "it may offer nothing", version: 12, compacted: 15),
    Remnant(testDescription: "it has the owner's fingerprint", version: 9, compacted: 9),
  ]

  @Test(arguments: remnants)
  func `the owner raises its generation, and the replica gets the owner's keys`(remnant: Remnant)
    throws
  {
    var pump = try cluster(replicaHolds: remnant)
    pump.run(for: .seconds(20))
    let owner = pump.engines[0]
    #expect(owner.localID.generation == 2)
    #expect(pump.engines[1].entry("kept", of: owner.ownKey) != nil)
    #expect(pump.engines[1].entry("foreign", of: owner.ownKey) == nil)
    #expect(pump.engines[1].isReplicaComplete(owner.ownKey) == true)
  }

  @Test(arguments: remnants.dropLast())
  func `a replica notifies the owner even if it syncs only with a third node`(remnant: Remnant)
    throws
  {
    var pump = try cluster(replicaHolds: remnant)
    pump.isLost = { $0.from + ($0.to ?? 0) == 1 && $0.kind != .ping && $0.kind != .ack }
    pump.isStreamLost = { $0 + $1 == 1 }
    pump.run(for: .seconds(20))
    #expect(pump.engines[0].localID.generation == 2)
    #expect(pump.engines[1].entry("kept", of: pump.engines[0].ownKey) != nil)
  }

  @Test(arguments: [(9, 1), (10, 2)] as [(Version, UInt64)])
  func `the owner keeps its generation only if it wrote the reported version`(
    version: Version,
    generation: UInt64
  ) throws {
    var pump = Pump()
    try addOwner(to: &pump)
    var body: [UInt8] = []
    let key = pump.engines[0].ownKey
    Ping(sequence: 1, target: key).writeHeader(to: &body)
    body += HandMadeSection(isComplete: false, base: version, end: version).bytes(key)
    pump.engines[0].hear(FakePeer().packet(.ping, body), now: pump.now)
    #expect(pump.engines[0].localID.generation == generation)
  }

  /// The owner, the replica and a third node; the replica first hears from the other process.
  private func cluster(replicaHolds remnant: Remnant) throws -> Pump {
    var pump = Pump()
    try addOwner(to: &pump)
    let (owner, replica, third) = (pump.engines[0], pump.add("replica"), pump.add("third"))
    _ = pump.join(third, to: 0)
    pump.run(for: .seconds(2))
    let part = HandMadeSection(
      isComplete: false,
      compacted: remnant.compacted,
      end: 20,
      entries: [Samples.entry("foreign", "value", at: remnant.version)]
    )
    let identity = FakePeer.section(of: owner.localID, at: Endpoint(ipv4: 0x0A00_0001, port: 7_000))
    let delta = FakePeer().packet(.delta, [0] + identity + part.bytes(owner.ownKey))
    pump.engines[replica].hear(delta, now: pump.now)
    try #require(pump.engines[replica].isReplicaComplete(owner.ownKey) == false)
    _ = pump.join(replica, to: third)
    return pump
  }

  /// Adds a node with one key at version 1, which has written and compacted up to version 9.
  private func addOwner(to pump: inout Pump) throws {
    var configuration = GossipConfiguration()
    configuration.compactThreshold = 4
    configuration.tombstoneAge = .zero
    let owner = pump.add("owner", configuration)
    let keys = ["a", "b", "c", "d"]
    let changes = (["kept"] + keys).map { Change.set($0, to: "value") } + keys.map(Change.delete)
    _ = try pump.engines[owner].update(changes, now: pump.now)
    pump.run(for: .seconds(2))
    try #require(pump.engines[owner].ownVersion == 9)
  }
}
