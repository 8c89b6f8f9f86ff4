import GrapevineCore
import Testing

struct TokenBucketTests {
  private static func at(_ nanoseconds: UInt64) -> Instant { Instant(nanoseconds: nanoseconds) }

  @Test func `a bucket starts full and refills by one token per interval`() {
    var bucket = TokenBucket(capacity: 3, refillInterval: .nanoseconds(100), now: Self.at(1_000))
    #expect(bucket.consume(4, now: Self.at(1_000)) == false)
    #expect(bucket.consume(3, now: Self.at(1_000)) == true)
    #expect(bucket.consume(1, now: Self.at(1_099)) == false)
    #expect(bucket.consume(1, now: Self.at(1_100)) == true)
    #expect(bucket.available(now: Self.at(1_250)) == 1)
    #expect(bucket.available(now: Self.at(1_399)) == 2)
    #expect(bucket.available(now: Self.at(1_400)) == 3)
    #expect(bucket.available(now: .never) == 3)
  }

  @Test func `the bucket matches a model that is updated every nanosecond`() {
    for seed in 0..<100 as Range<UInt64> {
      var random = Xoshiro256(seed: seed)
      let capacity = 1 + random.index(6)
      let pause = 1 + random.below(9)
      var bucket = TokenBucket(capacity: capacity, refillInterval: .nanoseconds(pause), now: .zero)
      var naive = (count: capacity, progress: 0 as UInt64)
      for nanosecond in 1...400 as ClosedRange<UInt64> {
        if naive.count < capacity {
          naive.progress += 1
          if naive.progress == pause { naive = (naive.count + 1, 0) }
        }
        guard random.chance(1, outOf: 6) else { continue }
        let wanted = random.index(capacity + 2)
        let isTaken = bucket.consume(wanted, now: Self.at(nanosecond))
        #expect(isTaken == (naive.count >= wanted), "seed \(seed) at \(nanosecond)")
        if isTaken, wanted > 0 { naive.count -= wanted }
      }
    }
  }
}
