import GrapevineCore
import Testing

@Suite struct `The suspicion list` {
  private static func accusation(_ key: UInt64, first: UInt64, due: UInt64) -> Suspicion {
    Suspicion(
      key: MemberKey(rawValue: key),
      incarnation: 0,
      firstSuspectedAt: Instant(nanoseconds: first),
      dueAt: Instant(nanoseconds: due),
      nextPingAt: Instant(nanoseconds: first)
    )
  }

  @Test func `finds suspicions by member after random insertions, updates and removals`() {
    var random = Xoshiro256(seed: 7)
    var list = SuspicionList()
    var known: [UInt64: (first: UInt64, due: UInt64)] = [:]
    for step in 0..<5_000 as Range<UInt64> {
      let key = random.below(60)
      if known[key] == nil {
        known[key] = (random.below(1_000), random.below(1_000))
        let index = list.append(
          Self.accusation(key, first: known[key]?.first ?? 0, due: known[key]?.due ?? 0)
        )
        #expect(list.index(of: MemberKey(rawValue: key)) == index)
      } else if random.chance(1, outOf: 2), let index = list.index(of: MemberKey(rawValue: key)) {
        known[key] = (step, step + 5)
        list[index].firstSuspectedAt = Instant(nanoseconds: step)
        list[index].dueAt = Instant(nanoseconds: step + 5)
      } else {
        known[key] = nil
        list.remove(MemberKey(rawValue: key))
        #expect(list.index(of: MemberKey(rawValue: key)) == nil)
      }
      #expect(list.count == known.count)
      let first = known.values.map(\.first).min()
      #expect((list.earliestStart == nil) == known.isEmpty)
      #expect((list.earliestStart?.nanoseconds ?? 0) <= first ?? 0)
      guard step % 16 == 0 else { continue }
      let nextDue = known.values.map(\.due).min() ?? .max
      #expect(list.dueAt.nanoseconds <= nextDue)
      list.recomputeBounds()
      #expect(list.dueAt.nanoseconds == nextDue)
      #expect(list.earliestStart?.nanoseconds == first)
    }
    for key in known.keys {
      #expect(list.index(of: MemberKey(rawValue: key)).map { list[$0].key.rawValue } == key)
    }
  }

  @Test func `is empty after its last suspicion is removed`() {
    var list = SuspicionList()
    _ = list.append(Self.accusation(1, first: 3, due: 4))
    list.remove(MemberKey(rawValue: 2))
    #expect(list.count == 1)
    list.remove(MemberKey(rawValue: 1))
    #expect(
      list.count == 0 && list.dueAt == .never && list.earliestStart == nil
        && list.nextPingAt == .never
    )
  }

  @Test(arguments: [SuspicionList.pingBatchLimit, SuspicionList.pingBatchLimit + 1])
  func `limits how many suspects are pinged at a time`(count: Int) {
    var list = SuspicionList()
    for key in 0..<UInt64(count) { _ = list.append(Self.accusation(key, first: 3, due: 99)) }
    _ = list.append(Self.accusation(77, first: 20, due: 99))
    var asked: [Int] = []
    while list.nextPingAt.nanoseconds < 10 {
      let now = list.nextPingAt
      let turns = list.nextPingBatch(now: now, nextBatchAt: now.advanced(by: .nanoseconds(1))) {
        _ in
        now.advanced(by: .nanoseconds(10))
      }
      if !turns.isEmpty { asked.append(turns.count) }
    }
    #expect(
      asked == (count > SuspicionList.pingBatchLimit ? [SuspicionList.pingBatchLimit, 1] : [count])
    )
    #expect(list.nextPingAt.nanoseconds == 13)
  }

  @Test func `has every suspect pinged once before any is pinged again`() {
    var list = SuspicionList()
    let count = UInt64(10 * SuspicionList.pingBatchLimit)
    for key in 0..<count { _ = list.append(Self.accusation(key, first: 0, due: 99)) }
    var asked: [Int] = []
    for _ in 0..<10 { asked += list.nextPingBatch(now: .zero, nextBatchAt: .zero) { _ in .zero } }
    #expect(asked.sorted() == Array(list.indices))
  }

  @Test(arguments: [SuspicionList.pingCapacity, SuspicionList.pingCapacity + 1])
  func `treats suspects as already pinged when there are too many to ping`(count: Int) {
    var list = SuspicionList()
    for key in 0..<UInt64(count) { _ = list.append(Self.accusation(key, first: 3, due: 99)) }
    let unanswered = list.unansweredTime(0, now: Instant(nanoseconds: 10))
    #expect(unanswered == (count > SuspicionList.pingCapacity ? .nanoseconds(7) : .zero))
  }
}
