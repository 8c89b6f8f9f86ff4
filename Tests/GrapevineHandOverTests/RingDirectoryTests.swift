import GrapevineHandOver
import Testing

@testable import GrapevineCore

struct RingDirectoryTests {
  private let lock = LockID(rawValue: 1)

  /// Returns a ring in which each of these members lists the lock as held.
  private func snapshot(holders names: [String]) throws -> RingSnapshot {
    let scope = LockScope(prefix: "ring")
    let announcement = RingAnnouncement(
      .init(rules: 0, isReady: true),
      locks: [ListedLock(lock, .held)]
    )
    let members = try names.flatMap { name in
      var engine = Engine(
        id: MemberID(name: name, generation: 1),
        endpoint: Endpoint(ipv4: 1, port: 1),
        configuration: .init(),
        seed: 1,
        now: .zero
      )
      try engine.joinRing(scope, announcing: announcement.encoded(sizeLimit: 1_000), now: .zero)
      return engine.snapshot(of: scope, now: .zero).members
    }
    return RingSnapshot(
      members: members,
      acceptsChanges: true,
      clusterSize: names.count,
      locksAllowedAt: .zero
    )
  }

  @Test(arguments: ["a", "z"])
  func `a former holder that returns doesn't displace its successor`(former: String) throws {
    var directory = RingDirectory()
    let holders = try [[former], ["m"], [former, "m"].sorted(), [former], []].map { names in
      directory.update(try snapshot(holders: names))
      return directory.holder(of: lock).map { directory.members[$0].id.name }
    }
    #expect(holders == [former, "m", "m", former, nil])
  }
}
