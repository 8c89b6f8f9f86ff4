import TestSupport
import GrapevineCore
import GrapevineSimulation
import Testing

@Suite(.computing) struct PartsTests {
  @Test func `the event heap pops the earliest event first, and ties in insertion order`() {
    var random = Xoshiro256(seed: 1)
    var heap = EventHeap()
    var expected: [(time: UInt64, node: Int)] = []
    for node in 0..<500 {
      let time = random.below(40)
      heap.push(.wake(node: node), at: time)
      expected.append((time, node))
    }
    expected.sort { ($0.time, $0.node) < ($1.time, $1.node) }
    for (time, node) in expected {
      guard let next = heap.popFirst(), case .wake(let found) = next.occurrence else {
        Issue.record("the heap is empty before node \(node)")
        return
      }
      #expect(next.time == time)
      #expect(found == node)
    }
    #expect(heap.popFirst() == nil)
  }

  @Test(arguments: [0, 1, -1, 317, -50_000, 49_999] as [Int64])
  func `a drifting clock reaches a reading exactly at the time computed for it`(drift: Int64) {
    var random = Xoshiro256(seed: 2)
    var clock = NodeClock(startedAt: 5_000, reading: 77)
    clock.setDrift(drift, at: 6_000)
    for _ in 0..<1_000 {
      let reading = Instant(nanoseconds: 2_000 + random.below(1 << 50))
      let time = clock.time(of: reading)
      #expect(clock.reading(at: time) >= reading)
      #expect(clock.reading(at: time - 1) < reading)
    }
    #expect(clock.time(of: .never) == .max)
  }

  @Test func `a clock with a drift of 1,000 ppm gains one second in 1,000 seconds`() {
    var clock = NodeClock(startedAt: 0, reading: 0)
    clock.setDrift(1_000, at: 0)
    let reading = clock.reading(at: 1_000_000_000_000)
    #expect(reading.nanoseconds == 1_001_000_000_000)
  }

  @Test func `sampled latencies have the configured bounds and means`() {
    var random = Xoshiro256(seed: 3)
    let uniform = Latency.uniform(.milliseconds(1)...(.milliseconds(5)))
    let exponential = Latency.exponential(floor: .milliseconds(1), mean: .milliseconds(4))
    var sums: (uniform: UInt64, exponential: UInt64) = (0, 0)
    for _ in 0..<20_000 {
      let first = uniform.sample(&random)
      let second = exponential.sample(&random)
      #expect(first >= 1_000_000 && first <= 5_000_000)
      #expect(second >= 1_000_000)
      sums.uniform += first
      sums.exponential += second
    }
    #expect((2_970_000...3_030_000).contains(sums.uniform / 20_000))
    #expect((4_900_000...5_100_000).contains(sums.exponential / 20_000))
    #expect(Latency.fixed(.milliseconds(7)).sample(&random) == 7_000_000)
  }

  @Test func `sampling a probability of zero consumes no random number`() {
    var random = Xoshiro256(seed: 4)
    let before = random
    #expect(!Ratio.never.sample(&random))
    #expect(random == before)
    #expect(Ratio.always.sample(&random))
    #expect(Ratio(0.25) == Ratio(250_000_000, outOf: 1_000_000_000))
  }

  @Test func `a link transmits packets one at a time, and drops them when its queue is full`() {
    var line = LinkQueue()
    // 15,000 bytes per second is one full packet in 100 ms.
    func send(_ size: Int, at time: UInt64) -> UInt64? {
      line.send(size, at: time, rate: 15_000, queueLimit: 2_250)
    }
    #expect(send(1_500, at: 0) == 100_000_000)
    #expect(send(1_500, at: 0) == 200_000_000)
    #expect(send(1_500, at: 0) == nil)
    #expect(send(1_500, at: 50_000_000) == 300_000_000)
    #expect(send(1_500, at: 100_000_000) == nil && send(30, at: 100_000_000) == 302_000_000)
    #expect(send(150, at: 900_000_000) == 910_000_000)
  }

  @Test func `a byte queue preserves order for any chunk sizes`() {
    var random = Xoshiro256(seed: 5)
    var queue = PeekableQueue<UInt8>()
    var (added, taken): ([UInt8], [UInt8]) = ([], [])
    for _ in 0..<300 {
      let chunk = (0..<random.index(20)).map { _ in UInt8(truncatingIfNeeded: random.next()) }
      queue.append(contentsOf: chunk)
      added += chunk
      taken += queue.popFirst(random.index(queue.count + 1))
    }
    taken += queue.popFirst(queue.count)
    #expect(taken == added)
    #expect(queue.isEmpty)
  }

  @Test func `the packet rate is counted over a sliding one-second window`() {
    var rate = PacketRate()
    let tenth: UInt64 = 100_000_000
    // Send 40 packets within 100 ms, across a boundary between whole seconds.
    var most = 0
    for index in 0..<40 {
      most = rate.count(at: 9 * tenth + 50_000_000 + UInt64(index) * 2_500_000)
    }
    #expect(most == 40)
    #expect(rate.count(at: 18 * tenth) == 41)
    #expect(rate.count(at: 19 * tenth) == 22)
    #expect(rate.count(at: 20 * tenth) == 3)
    #expect(rate.count(at: 1_000 * tenth) == 1)
  }

  @Test func `a queue preserves order over many interleaved appends and pops`() {
    var queue = PeekableQueue<Int>()
    var next = 0
    for value in 0..<1_000 {
      queue.append(value)
      if value % 3 != 0 {
        #expect(queue.popFirst() == next)
        next += 1
      }
    }
    #expect(queue.count == 1_000 - next)
    #expect(Array(queue.all) == Array(next..<1_000))
  }
}
