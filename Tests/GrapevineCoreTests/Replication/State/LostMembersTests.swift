import GrapevineCore
import Testing

struct LostMembersTests {
  private var lost = LostMembers(limit: 4_096, lifetime: .seconds(86_400))
  private var random = Xoshiro256(seed: 1)
  private var now = Instant.zero

  private static func record(_ number: Int, _ state: MemberState = .alive) -> MemberRecord {
    var record = Samples.record("member \(number)")
    record.status.state = state
    record.endpoint = Endpoint(ipv4: UInt32(number) + 1, port: 1)
    return record
  }

  private mutating func lose(_ numbers: Range<Int>, liveCount: Int = 3) {
    for number in numbers {
      lost.recordExpiry(of: Self.record(number, .down), liveCount: liveCount, now: now)
    }
  }

  /// Returns the addresses that are tried in the next `seconds`.
  private mutating func contacts(in seconds: Int, liveCount: Int = 3) -> [Endpoint] {
    (0..<seconds).compactMap { _ in
      now = now + .seconds(1)
      return lost.nextContact(now: now, liveCount: liveCount, random: &random)
    }
  }

  @Test mutating func `attempts become rarer, however many members were lost`() {
    lose(0..<1_000)
    let counts = [30, 130, 10_000].map { contacts(in: $0).count }
    #expect(10...16 ~= counts[0] && 900...1_000 ~= counts[2], "\(counts)")
  }

  @Test mutating func `a member that left is not contacted`() {
    lost.recordExpiry(of: Self.record(0, .left), liveCount: 3, now: now)
    #expect(contacts(in: 100).isEmpty)
  }

  @Test(arguments: [true, false])
  mutating func `an address is dropped when its member returns or another takes it`(returns: Bool) {
    lose(0..<1)
    var arrival = Self.record(returns ? 0 : 1)
    arrival.endpoint = Self.record(returns ? 1 : 0).endpoint
    lost.recordArrival(of: arrival, now: now)
    #expect(lost.count == 0)
  }

  @Test mutating func `a senior member gets every other attempt, despite later losses`() {
    lost.recordArrival(of: Self.record(0), now: now)
    lose(0..<4_098)
    #expect(lost.count == 4_097)
    let contacts = contacts(in: 1_000)
    #expect(abs(2 * contacts.count { $0 == Self.record(0).endpoint } - contacts.count) <= 1)
  }

  @Test mutating func `recent losses get more attempts, and old ones get some`() {
    lose(0..<64)
    let contacts = contacts(in: 80_000)
    #expect(4 * contacts.count { $0 == Self.record(63).endpoint } > contacts.count)
    #expect(Set(contacts).count == 64)
  }

  @Test mutating func `only the first members within the join period are senior`() {
    var late = lost
    for number in 0...LostMembers.seniorLimit {
      lost.recordArrival(of: Self.record(number), now: now)
    }
    #expect(lost.isSenior(Self.record(LostMembers.seniorLimit - 1).key))
    #expect(!lost.isSenior(Self.record(LostMembers.seniorLimit).key))
    let end = now.advanced(by: LostMembers.joinPeriod)
    for (number, time) in [now, end - .nanoseconds(1), end].enumerated() {
      late.recordArrival(of: Self.record(number), now: time)
    }
    #expect((0..<3).map { late.isSenior(Self.record($0).key) } == [true, true, false])
  }

  @Test mutating func `the members of a large cluster share the attempts`() {
    lose(0..<1, liveCount: 10 * LostMembers.contactingMemberLimit)
    let shared = contacts(in: 10_000, liveCount: 1_000).count
    let alone = contacts(in: 10_000, liveCount: LostMembers.contactingMemberLimit).count
    #expect(70...130 ~= shared && alone > 900, "\(shared), \(alone)")
  }

  @Test mutating func `attempts end with the lifetime`() {
    lose(0..<1)
    now = now + .seconds(86_400 - 20)
    #expect(!contacts(in: 19).isEmpty)
    #expect(contacts(in: 20).isEmpty && lost.count == 0)
  }
}
