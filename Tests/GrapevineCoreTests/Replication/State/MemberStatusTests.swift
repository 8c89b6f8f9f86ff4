import GrapevineCore
import TestSupport
import Testing

struct MemberStatusTests {
  private static func key(_ number: UInt64) -> MemberKey { MemberKey(rawValue: number) }

  /// Statuses with all states, two incarnations, and observer sets that overlap and whose unions
  /// exceed the limit.
  private static let small: [MemberStatus] = {
    let suspectedBy: [[UInt64]] = [[], [1], [4], [1, 2], [3, 4], [1, 2, 3], [2, 3, 4]]
    var statuses: [MemberStatus] = []
    for incarnation in 0...1 as ClosedRange<UInt64> {
      for verdict in MemberState.allCases {
        for keys in suspectedBy {
          statuses.append(
            MemberStatus(incarnation: incarnation, state: verdict, suspectedBy: keys.map(key))
          )
        }
      }
    }
    return statuses
  }()

  private static func merged(_ first: MemberStatus, _ second: MemberStatus) -> MemberStatus {
    var result = first
    result.merge(second)
    return result
  }

  private static func random(_ random: inout Xoshiro256) -> MemberStatus {
    let verdicts = MemberState.allCases
    return MemberStatus(
      incarnation: random.below(3),
      state: verdicts[random.index(verdicts.count)],
      suspectedBy: (0..<random.index(6)).map { _ in key(random.below(8) << 61 | random.below(2)) }
    )
  }

  @Test func `merging is idempotent and commutative`() {
    for first in Self.small {
      #expect(Self.merged(first, first) == first)
      for second in Self.small {
        let one = Self.merged(first, second)
        if one != Self.merged(second, first) || Self.merged(one, second) != one {
          Issue.record("\(first) and \(second)")
        }
      }
    }
  }

  @Test func `merging is associative`() {
    for first in Self.small {
      for second in Self.small {
        let both = Self.merged(first, second)
        for third in Self.small
        where Self.merged(both, third) != Self.merged(first, Self.merged(second, third)) {
          Issue.record("\(first), \(second) and \(third)")
        }
      }
    }
  }

  @Test func `random statuses merge to the same result in any order, even with duplicates`() {
    for index in 0..<Environment.caseCount(usual: 2_000) {
      var random = Xoshiro256(seed: Environment.firstSeed &+ UInt64(index))
      var statuses = (0..<(2 + random.index(5))).map { _ in Self.random(&random) }
      let inOrder = statuses.reduce(MemberStatus(), Self.merged)
      statuses += statuses.filter { _ in random.chance(1, outOf: 2) }
      random.shuffle(&statuses)
      let shuffled = statuses.reduce(MemberStatus(), Self.merged)
      if inOrder != shuffled || inOrder.hash != shuffled.hash {
        Issue.record("\(statuses); \(Environment.replay(case: index, filter: "statuses"))")
      }
    }
  }

  @Test func `a status keeps the three smallest observer keys, sorted and without duplicates`() {
    for index in 0..<200 {
      var random = Xoshiro256(seed: UInt64(index))
      let keys = (0..<random.index(9)).map { _ in random.below(10) }
      let status = MemberStatus(suspectedBy: keys.map(Self.key))
      let expected = Array(Set(keys)).sorted().prefix(MemberStatus.suspectedByLimit)
      #expect(status.suspectedBy.map(\.rawValue) == Array(expected))
    }
  }

  @Test func `a merge returns whether it changed anything`() {
    for first in Self.small {
      for second in Self.small {
        var result = first
        let hasChanged = result.merge(second)
        if hasChanged != (result != first) { Issue.record("\(first) and \(second)") }
      }
    }
  }

  @Test func `different statuses have different hashes`() {
    #expect(Set(Self.small.map(\.hash)).count == Self.small.count)
    #expect(Set(Self.small.map(\.shortHash)).count == Self.small.count)
  }
}
