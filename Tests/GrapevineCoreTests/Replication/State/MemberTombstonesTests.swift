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
