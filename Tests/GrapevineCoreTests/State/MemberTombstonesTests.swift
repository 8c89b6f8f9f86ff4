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
    var tombstones = Self.makeTombstones()
    let records = (0..<4).map { Samples.record("member \($0)") }
    for record in records[..<3] { tombstones.add(record, isReplaced: false, now: .zero) }
    #expect(tombstones.count == 3 && tombstones.find(records[0].key) != nil)
    tombstones.add(records[3], isReplaced: false, now: .zero)
    #expect(tombstones.count == 3 && tombstones.find(records[0].key) == nil)
    #expect(records[1...].allSatisfy { tombstones.find($0.key) != nil })
  }

  @Test func `a tombstone expires at the end of its lifetime, not before`() {
    var tombstones = Self.makeTombstones()
    let record = Samples.record()
    tombstones.add(record, isReplaced: true, now: Self.at(5))
    tombstones.expire(now: Instant(nanoseconds: Self.at(15).nanoseconds - 1))
    #expect(tombstones.find(record.key)?.isReplaced == true)
    tombstones.expire(now: Self.at(15))
    #expect(tombstones.count == 0)
  }

  @Test func `adding a tombstone again restarts its lifetime`() {
    var tombstones = Self.makeTombstones()
    let record = Samples.record()
    tombstones.add(record, isReplaced: false, now: Self.at(0))
    tombstones.add(record, isReplaced: false, now: Self.at(8))
    tombstones.expire(now: Self.at(17))
    #expect(tombstones.count == 1)
    tombstones.expire(now: Self.at(18))
    #expect(tombstones.count == 0)
  }

  @Test func `a removed tombstone frees its slot`() {
    var tombstones = Self.makeTombstones()
    let records = (0..<4).map { Samples.record("member \($0)") }
    for record in records[..<3] { tombstones.add(record, isReplaced: false, now: .zero) }
    tombstones.remove(records[1].key)
    tombstones.add(records[3], isReplaced: false, now: Self.at(1))
    #expect(tombstones.count == 3 && tombstones.find(records[0].key) != nil)
  }

  @Test func `a tombstone is sent to peers at most once per second`() {
    var tombstones = Self.makeTombstones()
    let record = Samples.record()
    tombstones.add(record, isReplaced: false, now: Self.at(1))
    let early = Instant(nanoseconds: Self.at(2).nanoseconds - 1)
    let times = [Self.at(1), Self.at(1), early, Self.at(2)]
    let answers = times.map { tombstones.allowSend(record.key, now: $0) }
    #expect(answers == [true, false, false, true])
    let isOfAnother = tombstones.allowSend(Samples.record("another").key, now: Self.at(3))
    #expect(!isOfAnother)
  }

  @Test func `the tombstones match a list under random additions and removals`() {
    for seed in 0..<50 as Range<UInt64> {
      var random = Xoshiro256(seed: seed)
      var tombstones = Self.makeTombstones(limit: 5)
      var naive: [(key: MemberKey, since: UInt64)] = []
      let records = (0..<8).map { Samples.record("member \($0)") }
      var now: UInt64 = 0
      for _ in 0..<300 {
        now += 1 + random.below(2)
        let record = records[random.index(records.count)]
        if random.chance(1, outOf: 5) {
          tombstones.remove(record.key)
          naive.removeAll { $0.key == record.key }
        } else {
          tombstones.add(record, isReplaced: false, now: Self.at(now))
          naive.removeAll { $0.key == record.key }
          naive.append((record.key, now))
          naive.removeAll { now - $0.since >= 10 }
          if naive.count > 5 { naive.removeFirst() }
        }
        let found = records.filter { tombstones.find($0.key) != nil }.map(\.key.rawValue).sorted()
        #expect(found == naive.map(\.key.rawValue).sorted(), "seed \(seed)")
      }
    }
  }
}

/// “tombstones in turn, with back-off up to 24 h”.
extension MemberTombstonesTests {
  private static let day = TimeAmount.seconds(86_400)

  private static func addTombstone(
    _ name: String,
    _ verdict: MemberState = .down,
    isReplaced: Bool = false,
    in tombstones: inout MemberTombstones,
    at now: Instant
  ) -> Endpoint {
    var record = Samples.record(name)
    record.status.state = verdict
    record.endpoint = Endpoint(ipv4: UInt32(tombstones.count) + 1, port: 1)
    tombstones.add(record, isReplaced: isReplaced, now: now)
    return record.endpoint
  }

  @Test func `an expired member is contacted with exponential back-off`() {
    for seed in 0..<20 as Range<UInt64> {
      var random = Xoshiro256(seed: seed)
      var tombstones = MemberTombstones(limit: 3, lifetime: .seconds(86_400 * 365))
      let endpoint = Self.addTombstone("member", in: &tombstones, at: .zero)
      var now = Instant.zero.advanced(by: MemberTombstones.initialContactBackoff - .nanoseconds(1))
      #expect(tombstones.nextContact(now: now, random: &random) == nil)
      now = now.advanced(by: .nanoseconds(1))
      var pause = MemberTombstones.initialContactBackoff
      for _ in 0..<30 {
        #expect(tombstones.nextContact(now: now, random: &random) == endpoint)
        pause = min(2 * pause, Self.day)
        #expect(tombstones.nextContact(now: now, random: &random) == nil)
        let early = now.advanced(by: pause / 2 - .nanoseconds(1))
        #expect(tombstones.nextContact(now: early, random: &random) == nil)
        now = now.advanced(by: pause)
      }
      #expect(pause == MemberTombstones.contactBackoffLimit && pause == Self.day)
    }
  }

  @Test func `expired members are contacted one at a time, in order`() {
    var random = Xoshiro256(seed: 5)
    var tombstones = Self.makeTombstones()
    var expected: [Endpoint] = []
    for name in ["a", "b", "c"] {
      expected.append(Self.addTombstone(name, in: &tombstones, at: .zero))
    }
    let now = Instant.zero.advanced(by: MemberTombstones.initialContactBackoff)
    let contacts = (0..<4).map { _ in tombstones.nextContact(now: now, random: &random) }
    #expect(contacts == expected + [nil])
  }

  @Test func `a member that left or was replaced is not contacted`() {
    var random = Xoshiro256(seed: 5)
    var tombstones = Self.makeTombstones()
    _ = Self.addTombstone("left", .left, in: &tombstones, at: .zero)
    _ = Self.addTombstone("replaced", isReplaced: true, in: &tombstones, at: .zero)
    let late = Instant.zero.advanced(by: Self.day)
    #expect(tombstones.nextContact(now: late, random: &random) == nil)
    let down = Self.addTombstone("down", in: &tombstones, at: .zero)
    #expect(tombstones.nextContact(now: late, random: &random) == down)
  }

  @Test func `adding a tombstone again resets its back-off`() {
    var random = Xoshiro256(seed: 5)
    var tombstones = MemberTombstones(limit: 3, lifetime: .seconds(86_400))
    _ = Self.addTombstone("member", in: &tombstones, at: .zero)
    let first = Instant.zero.advanced(by: MemberTombstones.initialContactBackoff)
    #expect(tombstones.nextContact(now: first, random: &random) != nil)
    _ = Self.addTombstone("member", in: &tombstones, at: first)
    let second = first.advanced(by: MemberTombstones.initialContactBackoff)
    #expect(
      tombstones.nextContact(now: Instant(nanoseconds: second.nanoseconds - 1), random: &random)
        == nil
    )
    #expect(tombstones.nextContact(now: second, random: &random) != nil)
  }
}
