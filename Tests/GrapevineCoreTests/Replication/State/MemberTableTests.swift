import TestSupport
import GrapevineCore
import Testing

@Suite(.computing) struct MemberTableTests {
  @Test(.slow) func `the table matches a sorted list under random inserts, removals and updates`() {
    for index in 0..<Environment.caseCount(usual: 40) {
      let seed = Environment.firstSeed &+ UInt64(index)
      if let failure = Self.compare(seed: seed) {
        Issue.record("\(failure); \(Environment.replay(case: index, filter: "MemberTable"))")
        return
      }
    }
  }

  @Test(arguments: [
    ([[ReservedKeys.zone, "a"], [ReservedKeys.zone, "b"]], "a"),
    ([[ReservedKeys.zone, "a\u{1b}"], [ReservedKeys.zone, "b"]], nil),
    ([["key", "a"], [ReservedKeys.zone, "b"]], nil),
  ])
  func `only a valid first entry gives a member its zone`(entries: [[String]], zone: String?) {
    var table = MemberTable(hash: Samples.hash)
    table.insert(Samples.record())
    let slot = table.count - 1
    for entry in entries {
      _ = table.update(slot) { $0.state.set(key: entry[0], value: Array(entry[1].utf8)) }
      #expect(table.update(slot) { $0.state.zone } == zone)
    }
  }

  private static func compare(seed: UInt64) -> String? {
    var random = Xoshiro256(seed: seed)
    var table = MemberTable(hash: Samples.hash)
    var naive: [MemberRecord] = []
    // A small table has constant churn; a large one spans several blocks and is about half
    // populated.
    let isLarge = random.chance(1, outOf: 4)
    let all = (0..<(isLarge ? 400 : 30)).map { _ in Self.record(&random) }
    table.watch(Self.endpoints)
    for step in 0..<(isLarge ? 1_200 : 150) {
      let record = all[random.index(all.count)]
      let known = naive.firstIndex { $0.key == record.key }
      if let known, let slot = table.slot(of: record.key) {
        if random.chance(1, outOf: isLarge && step < 900 ? 9 : 2) {
          guard table.remove(record.key)?.id == record.id else { return "removed another" }
          naive.remove(at: known)
        } else {
          let change = { (record: inout MemberRecord) in Self.change(&record, step) }
          table.update(slot, change)
          change(&naive[known])
        }
      } else {
        guard table.remove(record.key) == nil else { return "removed what is not there" }
        table.insert(record)
        naive.append(record)
      }
      guard !isLarge || step % 16 == 0 else { continue }
      table.checkInvariants()
      if let difference = difference(table, naive, &random) {
        return "step \(step): \(difference)"
      }
    }
    return nil
  }

  private static let endpoints = [
    Samples.endpoint, Endpoint(ipv6: 0x2001_0DB8 << 32, 1, port: 65_535),
    Endpoint(ipv6: 0xFE80 << 48, 1, scope: 2, port: 1),
  ]

  /// Returns a random member that has only an identity and an address.
  private static func record(_ random: inout Xoshiro256) -> MemberRecord {
    let name = "\(random.next())" + String(repeating: "é", count: random.index(118))
    var record = Samples.record(name, generation: random.next() >> random.below(64))
    record.endpoint = endpoints[random.index(endpoints.count)]
    return record
  }

  private static func change(_ record: inout MemberRecord, _ step: Int) {
    switch step % 3 {
    case 0: _ = record.state.set(key: "key \(step % 5)", value: [UInt8(step & 255)])
    case 1: _ = record.state.delete(key: "key \(step % 5)")
    default: record.status.merge(MemberStatus(incarnation: UInt64(step / 30), state: .down))
    }
  }

  private static func difference(
    _ table: MemberTable,
    _ naive: [MemberRecord],
    _ random: inout Xoshiro256
  ) -> String? {
    let sorted = naive.sorted { $0.key < $1.key }
    guard table.count == sorted.count,
      table.liveCount == sorted.count(where: \.isLive),
      table.footprint == sorted.reduce(0, { $0 + $1.state.footprint })
    else { return "counts" }
    for (position, record) in sorted.enumerated() {
      guard table.key(at: position) == record.key, table.contains(record.key),
        table.key(named: record.id.name) == record.key,
        table[table.slot(at: position)].id == record.id,
        table.endpoint(inSlot: table.slot(at: position)) == record.endpoint,
        table[table.slot(at: position)].digestEntry == record.digestEntry
      else { return "position \(position)" }
    }
    guard table.departed.map(table.key(inSlot:)) == sorted.filter({ !$0.isLive }).map(\.key) else {
      return "departed"
    }
    for endpoint in endpoints {
      let count = sorted.count { $0.isLive && $0.endpoint == endpoint }
      guard table.liveCount(at: endpoint) == count else { return "members at \(endpoint)" }
    }
    guard table.fingerprint == sorted.reduce(0, { $0 &+ $1.contribution }) else {
      return "fingerprint"
    }
    let ends: [MemberKey] = [.lowest, .highest, .init(rawValue: random.next())] + sorted.map(\.key)
    let lower = ends[random.index(ends.count)]
    let upper = ends[random.index(ends.count)]
    guard lower <= upper else { return nil }
    let expected = sorted.filter { lower <= $0.key && $0.key <= upper }
    let positions = table.positions(from: lower, through: upper)
    guard positions.map({ table.key(at: $0) }) == expected.map(\.key),
      table.fingerprint(of: positions) == expected.reduce(0, { $0 &+ $1.contribution })
    else { return "range \(lower.rawValue)...\(upper.rawValue)" }
    var walked: [MemberKey] = []
    table.forEachSlot(at: positions) { slot in
      walked.append(table.key(inSlot: slot))
      return walked.count < 100
    }
    guard walked == expected.prefix(100).map(\.key) else { return "walk" }
    let live = sorted.filter(\.isLive)
    guard table.liveRank(atOrAbove: lower) == live.count(where: { $0.key < lower }) else {
      return "live rank of \(lower.rawValue)"
    }
    for (rank, record) in live.enumerated() {
      guard table.key(inSlot: table.slot(atLiveRank: rank)) == record.key else {
        return "live rank \(rank)"
      }
    }
    return table.key(named: "nobody") == nil ? nil : "name"
  }

  @Test func `the fingerprint does not depend on insertion order`() {
    let records = (0..<20).map { Samples.record("member \($0)") }
    var forward = MemberTable(hash: Samples.hash)
    var backward = MemberTable(hash: Samples.hash)
    for record in records { forward.insert(record) }
    for record in records.reversed() { backward.insert(record) }
    #expect(forward.fingerprint == backward.fingerprint && forward.fingerprint != 0)
    for record in records { _ = backward.remove(record.key) }
    #expect(backward.fingerprint == 0)
  }

  @Test func `the fingerprint does not depend on when a member went down`() {
    var first = Samples.record()
    first.status.merge(MemberStatus(state: .down))
    var second = first
    second.departedAt = PastInstant(Instant(nanoseconds: 5_000_000_000))
    #expect(first.contribution == second.contribution)
    let now = Instant(nanoseconds: 6_000_000_000)
    #expect(first.departureAge(now: now) == 6_000 && second.departureAge(now: now) == 1_000)
  }

  @Test func `the table lists the 32 most recently heard members while they are live`() {
    var table = MemberTable(hash: Samples.hash)
    for slot in 0..<34 {
      table.insert(Samples.record("member \(slot)"))
      table.recordHeard(slot, at: Instant(nanoseconds: UInt64(1 + slot)))
    }
    #expect(table.recentlyHeard(since: .zero) == Array(2..<34))
    table.recordHeard(30, at: Instant(nanoseconds: 100))
    table.update(31) { $0.status.state = .down }
    _ = table.remove(table.key(inSlot: 33))
    table.insert(Samples.record("member 33"))
    #expect(table.recentlyHeard(since: .zero).suffix(3) == [29, 32, 30])
    #expect(table.recentlyHeard(since: Instant(nanoseconds: 33)) == [32, 30])
  }

  @Test func `a full record takes 128 bytes`() {
    #expect(MemoryLayout<MemberRecord>.stride == 128)
    #expect(MemoryLayout<VersionedState>.stride == 16)
  }
}
