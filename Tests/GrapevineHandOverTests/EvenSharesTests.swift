import GrapevineCore
import GrapevineHandOver
import Testing

struct EvenSharesTests {
  private func owners(_ weights: [Int], holders: [[Int]], preferences: [[Int]]) -> [Int?] {
    EvenShares.owners(keyCount: holders.count, weights: weights) { key, isAccepted in
      holders[key].first(where: isAccepted)
    } firstCandidate: { key, isAccepted in
      preferences[key].first(where: isAccepted)
    }
  }

  @Test(arguments: 0..<200 as Range<UInt64>)
  func `the plan gives fair shares with the fewest moves, and is stable while keys move`(
    seed: UInt64
  ) throws {
    var random = Xoshiro256(seed: seed)
    // The last member is about to leave.
    let weights =
      (0...random.index(7)).map { _ in seed % 2 == 0 ? 100 : 1 + random.index(400) } + [0]
    let keys = 0..<random.index(25)
    let preferences = keys.map { _ in
      var members = Array(weights.indices.dropLast())
      random.shuffle(&members)
      return members
    }
    var holders = keys.map { _ in random.index(5) == 0 ? [] : [random.index(weights.count)] }
    let plan = owners(weights, holders: holders, preferences: preferences)
    let planned = try plan.map { try #require($0) }

    let total = weights.reduce(0, +)
    var (keepable, spare, overfull) = (0, keys.count, 0)
    for (member, weight) in weights.enumerated() {
      let exact = keys.count * weight
      let fair = exact / total...(exact + total - 1) / total
      #expect(fair.contains(planned.count { $0 == member }))
      let held = holders.count { $0 == [member] }
      keepable += min(held, fair.lowerBound)
      spare -= fair.lowerBound
      if held > fair.lowerBound, fair.count == 2 { overfull += 1 }
    }
    var moves = keys.filter { holders[$0] != [planned[$0]] }
    #expect(keys.count - moves.count == keepable + min(spare, overfull))

    while !moves.isEmpty {
      let key = moves.remove(at: random.index(moves.count))
      for seen in [(holders[key] + [planned[key]]).sorted(), [], [planned[key]]] {
        holders[key] = seen
        #expect(owners(weights, holders: holders, preferences: preferences) == plan)
      }
    }
  }

  @Test func `without participants no key has an owner`() {
    #expect(owners([0], holders: [[0]], preferences: [[]]) == [nil])
  }
}
