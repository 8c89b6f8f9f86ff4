import GrapevineCore
import Testing

/// Tests that a pull is not repeated before it times out.
struct RecentPullsTests {
  private static let now = Instant(nanoseconds: 1_000_000_000)

  private static func key(_ number: Int) -> MemberKey { MemberKey(rawValue: UInt64(number)) }

  @Test func `two copies of a push trigger only one pull`() {
    var pulls = RecentPulls()
    let later = Self.now.advanced(by: RecentPulls.timeout - .nanoseconds(1))
    #expect(pulls.allowPull(Self.key(1), end: 5, now: Self.now) == true)
    #expect(pulls.allowPull(Self.key(1), end: 5, now: Self.now) == false)
    #expect(pulls.allowPull(Self.key(1), end: 4, now: later) == false)
    #expect(pulls.allowPull(Self.key(1), end: 5, now: later) == false)
  }

  @Test func `a higher version or another member triggers a new pull`() {
    var pulls = RecentPulls()
    #expect(pulls.allowPull(Self.key(1), end: 5, now: Self.now) == true)
    #expect(pulls.allowPull(Self.key(1), end: 6, now: Self.now) == true)
    #expect(pulls.allowPull(Self.key(2), end: 5, now: Self.now) == true)
    #expect(pulls.allowPull(Self.key(1), end: 5, now: Self.now) == false)
  }

  @Test func `a pull may be repeated after it times out`() {
    var pulls = RecentPulls()
    #expect(pulls.allowPull(Self.key(1), end: 5, now: Self.now) == true)
    let later = Self.now.advanced(by: RecentPulls.timeout)
    #expect(pulls.allowPull(Self.key(1), end: 5, now: later) == true)
    #expect(pulls.allowPull(Self.key(1), end: 5, now: later) == false)
  }

  @Test func `a pull beyond the limit evicts the oldest one`() {
    var pulls = RecentPulls()
    let limit = RecentPulls.limit
    for number in 1...limit {
      #expect(pulls.allowPull(Self.key(number), end: 1, now: Self.now) == true)
    }
    #expect(pulls.allowPull(Self.key(1), end: 1, now: Self.now) == false)
    #expect(pulls.allowPull(Self.key(limit + 1), end: 1, now: Self.now) == true)
    #expect(pulls.allowPull(Self.key(2), end: 1, now: Self.now) == false)
    #expect(pulls.allowPull(Self.key(1), end: 1, now: Self.now) == true)
    #expect(pulls.allowPull(Self.key(2), end: 1, now: Self.now) == true)
  }
}
