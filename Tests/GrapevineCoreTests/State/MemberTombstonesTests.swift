import GrapevineCore
import Testing

struct MemberTombstonesTests {
  private static func makeTombstones(limit: Int = 3) -> MemberTombstones {
    MemberTombstones(limit: limit, lifetime: .seconds(10))
  }

  private static func at(_ seconds: UInt64) -> Instant {
    Instant(nanoseconds: seconds * 1_000_000_000)
  }

  @Test func `a tombstone beyond the limit evicts the oldest one`() {
    var graves = Self.makeTombstones()
    let records = (0..<4).map { Samples.record("member \($0)") }
    for record in records[..<3] { graves.add(record, isReplaced: false, now: .zero) }
    #expect(graves.count == 3 && graves.find(records[0].key) != nil)
    graves.add(records[3], isReplaced: false, now: .zero)
    #expect(graves.count == 3 && graves.find(records[0].key) == nil)
    #expect(records[1...].allSatisfy { graves.find($0.key) != nil })
  }

  @Test func `a tombstone expires at the end of its lifetime, not before`() {
    var graves = Self.makeTombstones()
    let record = Samples.record()
    graves.add(record, isReplaced: true, now: Self.at(5))
    graves.expire(now: Instant(nanoseconds: Self.at(15).nanoseconds - 1))
    #expect(graves.find(record.key)?.isReplaced == true)
    graves.expire(now: Self.at(15))
    #expect(graves.count == 0)
  }

  @Test func `adding a tombstone again restarts its lifetime`() {
    var graves = Self.makeTombstones()
    let record = Samples.record()
    graves.add(record, isReplaced: false, now: Self.at(0))
    graves.add(record, isReplaced: false, now: Self.at(8))
    graves.expire(now: Self.at(17))
    #expect(graves.count == 1)
    graves.expire(now: Self.at(18))
    #expect(graves.count == 0)
  }

  @Test func `a removed tombstone frees its slot`() {
    var graves = Self.makeTombstones()
    let records = (0..<4).map { Samples.record("member \($0)") }
    for record in records[..<3] { graves.add(record, isReplaced: false, now: .zero) }
    graves.remove(records[1].key)
    graves.add(records[3], isReplaced: false, now: Self.at(1))
    #expect(graves.count == 3 && graves.find(records[0].key) != nil)
  }

  @Test func `a tombstone is sent to peers at most once per second`() {
    var graves = Self.makeTombstones()
    let record = Samples.record()
    graves.add(record, isReplaced: false, now: Self.at(1))
    let early = Instant(nanoseconds: Self.at(2).nanoseconds - 1)
    let times = [Self.at(1), Self.at(1), early, Self.at(2)]
    let answers = times.map { graves.allowSend(record.key, now: $0) }
    #expect(answers == [true, false, false, true])
    let isOfAnother = graves.allowSend(Samples.record("another").key, now: Self.at(3))
    #expect(!isOfAnother)
  }

  @Test func `the tombstones match a list under random additions and removals`() {
    for seed in 0..<50 as Range<UInt64> {
      var random = Xoshiro256(seed: seed)
      var graves = Self.makeTombstones(limit: 5)
      var naive: [(key: MemberKey, since: UInt64)] = []
      let records = (0..<8).map { Samples.record("member \($0)") }
      var now: UInt64 = 0
      for _ in 0..<300 {
        now += 1 + random.below(2)
        let record = records[random.index(records.count)]
        if random.chance(1, outOf: 5) {
          graves.remove(record.key)
          naive.removeAll { $0.key == record.key }
        } else {
          graves.add(record, isReplaced: false, now: Self.at(now))
          naive.removeAll { $0.key == record.key }
          naive.append((record.key, now))
          naive.removeAll { now - $0.since >= 10 }
          if naive.count > 5 { naive.removeFirst() }
        }
        let found = records.filter { graves.find($0.key) != nil }.map(\.key.rawValue).sorted()
        #expect(found == naive.map(\.key.rawValue).sorted(), "seed \(seed)")
      }
    }
  }
}

/// “graves in turn, with back-off up to 24 h”.
extension MemberTombstonesTests {
  private static let day = TimeAmount.seconds(86_400)

  private static func addTombstone(
    _ name: String,
    _ verdict: MemberState = .down,
    isReplaced: Bool = false,
    in graves: inout MemberTombstones,
    at now: Instant
  ) -> Endpoint {
    var record = Samples.record(name)
    record.status.state = verdict
    record.endpoint = Endpoint(ipv4: UInt32(graves.count) + 1, port: 1)
    graves.add(record, isReplaced: isReplaced, now: now)
    return record.endpoint
  }

  @Test func `an expired member is contacted with exponential back-off`() {
    for seed in 0..<20 as Range<UInt64> {
      var random = Xoshiro256(seed: seed)
      var graves = MemberTombstones(limit: 3, lifetime: .seconds(86_400 * 365))
      let endpoint = Self.addTombstone("member", in: &graves, at: .zero)
      var now = Instant.zero.advanced(by: MemberTombstones.initialContactBackoff - .nanoseconds(1))
      #expect(graves.nextContact(now: now, random: &random) == nil)
      now = now.advanced(by: .nanoseconds(1))
      var pause = MemberTombstones.initialContactBackoff
      for _ in 0..<30 {
        #expect(graves.nextContact(now: now, random: &random) == endpoint)
        pause = min(2 * pause, Self.day)
        #expect(graves.nextContact(now: now, random: &random) == nil)
        let early = now.advanced(by: pause / 2 - .nanoseconds(1))
        #expect(graves.nextContact(now: early, random: &random) == nil)
        now = now.advanced(by: pause)
      }
      #expect(pause == MemberTombstones.contactBackoffLimit && pause == Self.day)
    }
  }

  @Test func `expired members are contacted one at a time, in order`() {
    var random = Xoshiro256(seed: 5)
    var graves = Self.makeTombstones()
    var expected: [Endpoint] = []
    for name in ["a", "b", "c"] {
      expected.append(Self.addTombstone(name, in: &graves, at: .zero))
    }
    let now = Instant.zero.advanced(by: MemberTombstones.initialContactBackoff)
    let contacts = (0..<4).map { _ in graves.nextContact(now: now, random: &random) }
    #expect(contacts == expected + [nil])
  }

  @Test func `a member that left or was replaced is not contacted`() {
    var random = Xoshiro256(seed: 5)
    var graves = Self.makeTombstones()
    _ = Self.addTombstone("left", .left, in: &graves, at: .zero)
    _ = Self.addTombstone("replaced", isReplaced: true, in: &graves, at: .zero)
    let late = Instant.zero.advanced(by: Self.day)
    #expect(graves.nextContact(now: late, random: &random) == nil)
    let down = Self.addTombstone("down", in: &graves, at: .zero)
    #expect(graves.nextContact(now: late, random: &random) == down)
  }

  @Test func `adding a tombstone again resets its back-off`() {
    var random = Xoshiro256(seed: 5)
    var graves = MemberTombstones(limit: 3, lifetime: .seconds(86_400))
    _ = Self.addTombstone("member", in: &graves, at: .zero)
    let first = Instant.zero.advanced(by: MemberTombstones.initialContactBackoff)
    #expect(graves.nextContact(now: first, random: &random) != nil)
    _ = Self.addTombstone("member", in: &graves, at: first)
    let second = first.advanced(by: MemberTombstones.initialContactBackoff)
    #expect(
      graves.nextContact(now: Instant(nanoseconds: second.nanoseconds - 1), random: &random) == nil
    )
    #expect(graves.nextContact(now: second, random: &random) != nil)
  }
}
