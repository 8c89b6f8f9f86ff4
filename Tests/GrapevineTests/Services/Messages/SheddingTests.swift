import GrapevineCore
import TestSupport
import Testing

@testable import Grapevine

/// A service whose handlers wait in line for one of several workers, in virtual time.
private struct PooledService {
  private typealias Request = (ticket: RequestShares.Ticket, start: Instant, end: Instant)

  let time: TimeAmount
  let timeout: TimeAmount
  /// The number of requests that are answered from memory, for each that needs a worker.
  private let hitCount: Int
  private var random: Xoshiro256
  private var freeAt: [Instant]
  private var shares: RequestShares = RequestShares(limit: 10_000, byteLimit: 1 << 26)
  private var open: [Request] = []
  private var now: Instant = .zero

  init(seed: UInt64) {
    random = Xoshiro256(seed: seed)
    freeAt = Array(repeating: .zero, count: 1 + random.index(8))
    time = .milliseconds(random.number(in: 20...100))
    timeout = time * (10 + random.index(60))
    hitCount = random.index(3)
  }

  /// Offers a percentage of the capacity, and returns the percentage that is answered in time.
  mutating func offer(_ percent: Int, for duration: TimeAmount) -> Int {
    let (end, spacing) = (now.advanced(by: duration), time / freeAt.count)
    var answerCount = 0
    while now < end {
      now = now.advanced(by: spacing * 100 / percent)
      while let (ticket, start, end) = open.first, end <= now {
        shares.record(end.since(start), of: timeout, for: ticket, now: end)
        shares.release(open.removeFirst().ticket)
      }
      let key = random.index(1_000)
      let request = ShardRequest(shardCount: 16, key: "\(key)", depth: 0, body: [])
      let shard = NameKey(name: "\(key % 16)")
      guard let ticket = shares.admit(request, shard: shard, timeout: timeout, now: now) else {
        continue
      }
      for _ in 0..<hitCount { shares.record(.zero, of: timeout, for: ticket, now: now) }
      let doneAt = max(now, freeAt[0]).advanced(by: random.time(below: 2 * time))
      freeAt = (freeAt.dropFirst() + [doneAt]).sorted()
      open.insert((ticket, now, doneAt), at: open.partitionPoint { $0.end > doneAt })
      if doneAt.since(now) < timeout { answerCount += 1 }
    }
    return answerCount * 100 / Int(duration / spacing)
  }
}

@Suite(.computing) struct SheddingTests {
  @Test(arguments: 1...40 as ClosedRange<UInt64>)
  func `A service keeps answering at three times its capacity`(seed: UInt64) {
    var service = PooledService(seed: seed)
    let before = service.offer(50, for: .seconds(10))
    let during = service.offer(300, for: .seconds(30))
    _ = service.offer(50, for: .seconds(2))
    let after = service.offer(50, for: .seconds(10))
    #expect(before >= 49 && during >= 80 && after >= 49, "\(before) \(during) \(after)")
  }

  @Test func `Handlers that are slow at any load aren't limited`() {
    var limit = LoadLimit()
    for load in 0..<100 {
      limit.record(.seconds(8), of: .seconds(10), load: load < 4 ? nil : load, now: .zero)
    }
    let isAdmitted = limit.admits(load: 10_000, timeout: .seconds(10), now: .zero)
    #expect(isAdmitted)
  }

  @Test func `Handlers that become slow, but stay in time, aren't limited`() {
    var limit = LoadLimit()
    limit.record(.milliseconds(5), of: .seconds(1), load: nil, now: .zero)
    for _ in 0..<100 { limit.record(.milliseconds(600), of: .seconds(1), load: 60, now: .zero) }
    #expect(
      [80, 200].map { limit.admits(load: $0, timeout: .seconds(1), now: .zero) } == [true, false]
    )
  }

  @Test func `A queue sheds only after a timeout, and only calls with such timeouts`() {
    var shedder = LoadShedder()
    func admits(after wait: Double, timeout: Double) -> Bool {
      shedder.admits(
        queuedAt: .zero,
        deadline: .zero + .seconds(timeout),
        now: .zero + .seconds(wait)
      )
    }
    #expect(admits(after: 0.9, timeout: 1) && !admits(after: 1, timeout: 1))
    #expect(!admits(after: 0.2, timeout: 1) && admits(after: 0.1, timeout: 1))
    #expect(admits(after: 9, timeout: 10))
  }
}
