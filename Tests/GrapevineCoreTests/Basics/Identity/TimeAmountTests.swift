import GrapevineCore
import Testing

@Suite struct `An amount of time` {
  @Test func `converts between units, rounding down`() {
    #expect(TimeAmount.seconds(2) == .milliseconds(2_000))
    #expect(TimeAmount.milliseconds(3) == .microseconds(3_000))
    #expect(TimeAmount.nanoseconds(1_999_999).wholeMilliseconds == 1)
    #expect(TimeAmount.nanoseconds(1_999).wholeMicroseconds == 1)
    #expect(TimeAmount.milliseconds(2_999) / .seconds(1) == 2)
  }

  @Test func `has named fractions, which round down`() {
    let amount = TimeAmount.nanoseconds(161)
    let fractions = [amount.half, amount.quarter, amount.eighth, amount.tenth, amount.sixteenth]
    #expect(fractions.map(\.nanoseconds) == [80, 40, 20, 16, 10])
  }

  @Test func `saturates instead of trapping`() {
    #expect(TimeAmount.max + .nanoseconds(1) == .max)
    #expect(TimeAmount.max.half * 3 == .max)
    #expect(TimeAmount.seconds(.max) == .max)
    #expect(TimeAmount.seconds(1) - .seconds(2) == .zero)
    #expect(Instant(nanoseconds: 5) - .nanoseconds(6) == .zero)
    #expect(Instant(nanoseconds: 5).advanced(by: .max) == .never)
  }

  @Test func `converts to and from Duration, clamped to its range`() {
    #expect(Duration(TimeAmount(.milliseconds(1_500))) == .milliseconds(1_500))
    #expect(TimeAmount(.seconds(-1)) == .zero)
    #expect(TimeAmount(.seconds(Int64.max)) == .max)
    #expect(Duration(TimeAmount.max) == .nanoseconds(Int64.max))
  }

  @Test func `is random within its bounds`() {
    var random = Xoshiro256(seed: 1)
    let closed = (0..<100).map { _ in random.time(in: .nanoseconds(3) ... .nanoseconds(5)) }
    #expect(Set(closed.map(\.nanoseconds)) == [3, 4, 5])
    let open = (0..<100).map { _ in random.time(below: .nanoseconds(2)) }
    #expect(Set(open.map(\.nanoseconds)) == [0, 1])
    #expect(random.time(below: .zero) == .zero)
  }
}
