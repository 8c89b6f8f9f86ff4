import TestSupport
import GrapevineCore
import GrapevineHashing
import Testing

/// Compares the observer rings with a model that sorts each ring; `CASES` sets the number of
/// tables.
@Suite(.computing) struct ObserverRingsTests {
  /// Computes a member's observers by definition: on each ring, the next eligible member that is
  /// not already an observer.
  private static func observers(
    of slot: Int,
    in table: MemberTable,
    ringCount: Int,
    own: Int
  ) -> [Int] {
    var observers: [Int] = []
    for ring in 0..<UInt64(ringCount) {
      let place = { (slot: Int) in mix64(table.key(inSlot: slot).rawValue, ring) }
      let others = (0..<table.count).filter { other in
        other != slot && (other == own || (table.isLive(other) && !table.isSuspected(other)))
      }
      let sorted = others.sorted {
        (place($0), table.key(inSlot: $0)) < (place($1), table.key(inSlot: $1))
      }
      let start = sorted.firstIndex { place($0) >= place(slot) } ?? 0
      let circle = sorted[start...] + sorted[..<start]
      if let next = circle.first(where: { !observers.contains($0) }) { observers.append(next) }
    }
    return observers
  }

  @Test(.slow)
  func `a member's observers are its ring successors, and the observed list is the inverse`() {
    for index in 0..<Environment.caseCount(usual: 150) {
      var random = Xoshiro256(seed: Environment.firstSeed &+ UInt64(index))
      let table = Samples.table(1 + random.index(50), &random)
      let ringCount = 1 + random.index(8)
      let own = random.index(table.count)
      let rings = ObserverRings(table: table, ringCount: ringCount, ownSlot: own)
      let replay = Environment.replay(case: index, filter: "ObserverRingsTests")
      var observed: [Int: Int] = [:]
      for slot in 0..<table.count {
        let naive = Self.observers(of: slot, in: table, ringCount: ringCount, own: own)
        #expect(rings.observers(of: slot) == naive, "\(replay)")
        guard slot != own, table.isLive(slot) else { continue }
        observed[slot] = naive.firstIndex(of: own)
      }
      let found = rings.observedMembers()
      #expect(found.count == observed.count, "\(replay)")
      for member in found {
        #expect(observed[member.slot] == member.rank, "\(replay)")
        let observers = rings.observers(of: member.slot).map(table.key(inSlot:))
        #expect(member.observers == observers, "\(replay)")
      }
    }
  }

  @Test(.slow) func `the observed members match the model when nearly all members are suspected`() {
    var manyCount = 0
    let seedCount = Environment.isBrief ? 3 : 10
    for seed in 0..<UInt64(seedCount) {
      var random = Xoshiro256(seed: seed)
      var table = Samples.table(300, allLive: true, &random)
      let own = random.index(table.count)
      let share = 1 + UInt64(random.index(12))
      for slot in 0..<table.count where !random.chance(share, outOf: 100) {
        table.update(slot) { $0.status.suspect(by: .lowest) }
      }
      let ringCount = 1 + random.index(4)
      let rings = ObserverRings(table: table, ringCount: ringCount, ownSlot: own)
      let found = rings.neighborhood()
      let naive = { (slot: Int) in
        Self.observers(of: slot, in: table, ringCount: ringCount, own: own)
      }
      #expect(found.observers == naive(own), "seed \(seed)")
      let observed = (0..<table.count).filter { $0 != own && naive($0).contains(own) }
      #expect(found.observed.map(\.slot) == observed, "seed \(seed)")
      #expect(found.observed.map(\.rank) == observed.map { naive($0).firstIndex(of: own) })
      if found.observed.count > ObserverRings.scanLimit { manyCount += 1 }
    }
    #expect(manyCount >= seedCount * 2 / 5)
  }

  @Test func `each member has one distinct observer per ring, and never itself`() {
    for count in 1...40 {
      var random = Xoshiro256(seed: UInt64(count))
      let table = Samples.table(count, allLive: true, &random)
      for ringCount in [1, 3, 8] {
        let rings = ObserverRings(table: table, ringCount: ringCount, ownSlot: 0)
        for slot in 0..<count {
          let observers = rings.observers(of: slot)
          #expect(observers.count == min(ringCount, count - 1))
          #expect(Set(observers).count == observers.count && !observers.contains(slot))
        }
      }
    }
  }

  @Test(arguments: 1...8)
  func `in a small cluster everyone observes everyone`(ringCount: Int) {
    var random = Xoshiro256(seed: UInt64(ringCount))
    for count in 1...(ringCount + 1) {
      let table = Samples.table(count, allLive: true, &random)
      for own in 0..<count {
        let rings = ObserverRings(table: table, ringCount: ringCount, ownSlot: own)
        let others = (0..<count).filter { $0 != own }
        #expect(rings.observedMembers().map(\.slot).sorted() == others)
        #expect(rings.observers(of: own).sorted() == others)
      }
    }
  }

  @Test func `a suspected member keeps its observers, and observes nobody`() {
    for seed in 0..<60 as Range<UInt64> {
      var random = Xoshiro256(seed: seed)
      var table = Samples.table(5 + random.index(40), allLive: true, &random)
      let slot = 1 + random.index(table.count - 1)
      let before = ObserverRings(table: table, ringCount: 3, ownSlot: 0)
      let observers = before.observers(of: slot)
      table.update(slot) { $0.status.suspect(by: .lowest) }
      let after = ObserverRings(table: table, ringCount: 3, ownSlot: 0)
      #expect(after.observers(of: slot) == observers)
      for other in 0..<table.count { #expect(!after.observers(of: other).contains(slot)) }
    }
  }

  @Test(.slow) func `most new members fall outside the node's arcs and don't affect its observers`()
  {
    var withinCount = 0
    for seed in 0..<200 as Range<UInt64> {
      var random = Xoshiro256(seed: seed)
      var table = Samples.table(3 + random.index(120), &random)
      let ringCount = 1 + random.index(4)
      let before = ObserverRings(table: table, ringCount: ringCount, ownSlot: 0).neighborhood()
      for number in 0..<20 {
        var larger = table
        var newcomer = Samples.record("newcomer \(number)", generation: random.next())
        if number % 4 == 0 { newcomer.status.suspect(by: .lowest) }
        larger.insert(newcomer)
        guard !before.reach.contains(newcomer.key) else {
          withinCount += 1
          continue
        }
        let after = ObserverRings(table: larger, ringCount: ringCount, ownSlot: 0).neighborhood()
        #expect(after.observers == before.observers, "seed \(seed)")
        #expect(after.observed == before.observed, "seed \(seed)")
        // The earlier result must stay valid as more members are added.
        table = larger
      }
    }
    #expect(withinCount > 0 && withinCount < 2_000, "\(withinCount) of 4,000")
  }

  @Test func `a status change outside the node's arcs doesn't affect its observers`() {
    var (withinCount, count) = (0, 0)
    for seed in 0..<Environment.caseCount(usual: 200) {
      var random = Xoshiro256(seed: Environment.firstSeed &+ UInt64(seed))
      var table = Samples.table(3 + random.index(200), &random)
      let ringCount = 1 + random.index(4)
      let before = ObserverRings(table: table, ringCount: ringCount, ownSlot: 0).neighborhood()
      for _ in 0..<20 {
        let slot = 1 + random.index(table.count - 1)
        count += 1
        guard !before.reach.contains(table.key(inSlot: slot)) else {
          withinCount += 1
          continue
        }
        let statuses = [
          MemberStatus(), MemberStatus(state: .down), MemberStatus(suspectedBy: [.lowest]),
        ]
        table.update(slot) { $0.status = statuses[random.index(3)] }
        let after = ObserverRings(table: table, ringCount: ringCount, ownSlot: 0).neighborhood()
        #expect(after.observers == before.observers, "case \(seed)")
        #expect(after.observed == before.observed, "case \(seed)")
      }
    }
    #expect(withinCount > 0 && withinCount < count / 2, "\(withinCount) of \(count)")
  }

  @Test(.slow) func `every node computes the same observers`() {
    for seed in 0..<60 as Range<UInt64> {
      var random = Xoshiro256(seed: seed)
      let table = Samples.table(5 + random.index(40), &random)
      let judges = (0..<table.count).filter { table.isLive($0) && !table.isSuspected($0) }
      for slot in 0..<table.count {
        let views = judges.map {
          ObserverRings(table: table, ringCount: 3, ownSlot: $0).observers(of: slot)
        }
        #expect(Set(views).count == min(1, judges.count))
      }
    }
  }

  @Test func `when a member goes down, only the members it observed get a new observer`() {
    for seed in 0..<40 as Range<UInt64> {
      var random = Xoshiro256(seed: seed)
      var table = Samples.table(10 + random.index(40), allLive: true, &random)
      let gone = 1 + random.index(table.count - 1)
      let before = ObserverRings(table: table, ringCount: 3, ownSlot: 0)
      let lists = (0..<table.count).map { before.observers(of: $0) }
      table.update(gone) { $0.status.state = .down }
      let after = ObserverRings(table: table, ringCount: 3, ownSlot: 0)
      for slot in 0..<table.count where slot != gone {
        let observers = after.observers(of: slot)
        guard lists[slot].contains(gone) else {
          #expect(observers == lists[slot])
          continue
        }
        #expect(!observers.contains(gone) && observers.count == 3)
      }
    }
  }
}
