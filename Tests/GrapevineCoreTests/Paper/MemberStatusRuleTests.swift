import GrapevineCore
import Testing

/// Tests the rules for member statuses and how they merge.
///
/// See docs/internals/membership.md#member-status.
struct MemberStatusRuleTests {
  private static func status(
    _ incarnation: UInt64,
    _ verdict: MemberState,
    _ suspectedBy: [UInt64] = []
  ) -> MemberStatus {
    MemberStatus(
      incarnation: incarnation,
      state: verdict,
      suspectedBy: suspectedBy.map { MemberKey(rawValue: $0) }
    )
  }

  private static func merged(_ first: MemberStatus, _ second: MemberStatus) -> MemberStatus {
    var result = first
    result.merge(second)
    return result
  }

  @Test func `a status lists at most three suspecting observers`() {
    #expect(Self.status(0, .alive, [5, 4, 3]).suspectedBy.count == 3)
    #expect(Self.status(0, .alive, [5, 4, 3, 2]).suspectedBy.count == 3)
  }

  @Test func `the state code reserved for evicted members is rejected as malformed`() throws {
    #expect(MemberState(rawValue: MemberState.reservedForEvicted) == nil)
    var bytes: [UInt8] = []
    let head = Section.begin(MemberKey(rawValue: 3), in: &bytes)
    let claimStart = bytes.count
    Section.write(Samples.record().claim(now: .zero), to: &bytes)
    Section.end(head, in: &bytes)
    var reader = WireReader(0..<bytes.count)
    #expect(try Section.read(bytes.span, &reader).claim?.status == MemberStatus())
    // The state follows the tag, three length bytes and one incarnation byte.
    bytes[claimStart + 5] = MemberState.reservedForEvicted
    reader = WireReader(0..<bytes.count)
    #expect(throws: MalformedDatagram.malformed) { try Section.read(bytes.span, &reader) }
  }

  @Test func `the higher incarnation wins, whatever the states`() {
    let refuted = Self.status(2, .alive)
    for old in [
      Self.status(1, .down, [1, 2]), Self.status(1, .left), Self.status(0, .alive),
    ] {
      #expect(Self.merged(old, refuted) == refuted && Self.merged(refuted, old) == refuted)
    }
  }

  @Test func `at equal incarnations, left overrides down and down overrides alive`() {
    for first in MemberState.allCases {
      for second in MemberState.allCases {
        let result = Self.merged(Self.status(1, first), Self.status(1, second))
        #expect(result.state == max(first, second))
      }
    }
    #expect(MemberState.alive < .down && MemberState.down < .left)
  }

  @Test func `merging combines the suspecting observers and keeps the three smallest keys`() {
    let result = Self.merged(
      Self.status(1, .alive, [7, 3]),
      Self.status(1, .alive, [5, 1, 3])
    )
    #expect(result.suspectedBy.map(\.rawValue) == [1, 3, 5])
  }

  @Test func `five statuses merge to the same result in every order`() {
    let all = [
      Self.status(1, .alive, [9]), Self.status(1, .down, [4, 8]), Self.status(2, .alive, [7]),
      Self.status(2, .alive, [1, 2, 3]), Self.status(0, .left),
    ]
    var results: Set<MemberStatus> = []
    for order in Self.permutations(Array(all.indices)) {
      results.insert(order.reduce(MemberStatus()) { Self.merged($0, all[$1]) })
    }
    #expect(results == [Self.status(2, .alive, [1, 2, 3])])
  }

  private static func permutations(_ items: [Int]) -> [[Int]] {
    guard let last = items.last else { return [[]] }
    return permutations(items.dropLast()).flatMap { shorter in
      (0...shorter.count).map { place in
        var longer = shorter
        longer.insert(last, at: place)
        return longer
      }
    }
  }

  @Test func `a sent status carries the time since the member went down, or zero if alive`() {
    var record = Samples.record()
    let now = Instant(nanoseconds: 9_000_000_000)
    #expect(record.claim(now: now).age == 0)
    record.status.merge(Self.status(0, .down))
    record.departedAt = PastInstant(Instant(nanoseconds: 2_000_000_000))
    #expect(record.claim(now: now).age == 7_000)
  }
}
