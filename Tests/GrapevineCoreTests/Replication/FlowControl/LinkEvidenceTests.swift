import GrapevineCore
import Testing

struct LinkEvidenceTests {
  /// A node whose three neighbors answer a ping in turn, every 40 ms.
  private struct Link {
    var evidence: LinkEvidence = LinkEvidence()
    var now: Instant = .zero + .seconds(10)
    var isLoaded: Bool { evidence.isLoaded(at: now) }

    init(base: UInt64) {
      evidence.neighbors = (0..<3).map { MemberKey(rawValue: $0) }
      _ = isFull(afterAcks: 3) { _ in base }
      // These pings must not pass for later ones that have overtaken others.
      now = now.advanced(by: .seconds(1))
    }

    /// Records acks whose round trips are given in milliseconds, by the number of the ack.
    mutating func isFull(
      afterAcks count: UInt64,
      every pause: UInt64 = 40,
      isLossy: Bool = false,
      _ time: (UInt64) -> UInt64
    ) -> Bool {
      (0..<count).contains { number in
        now = now.advanced(by: .milliseconds(pause))
        if isLossy { evidence.recordLoss() }
        let sentAt = now - TimeAmount.milliseconds(time(number))
        return evidence.recordAck(from: MemberKey(rawValue: number % 3), sentAt: sentAt, now: now)
      }
    }
  }

  @Test func `one slow neighbor changes neither the link's state nor its round trip`() {
    var link = Link(base: 2)
    let isFull = link.isFull(afterAcks: 100, isLossy: true) { $0 % 3 == 0 ? 950 : 2 }
    #expect(!isFull && !link.isLoaded && link.evidence.roundTrip == .milliseconds(2))
  }

  @Test func `most neighbors may be slow if another one's acks overtake theirs`() {
    var link = Link(base: 2)
    let isFull = link.isFull(afterAcks: 100, isLossy: true) { $0 % 3 == 0 ? 2 : 950 }
    #expect(!isFull && !link.isLoaded)
  }

  @Test func `a quick round trip between slow ones shows that no queue stands`() {
    var link = Link(base: 2)
    // The pings are so rare that no ack overtakes another.
    let isFull = link.isFull(afterAcks: 12, every: 400, isLossy: true) { $0 % 3 == 0 ? 2 : 300 }
    #expect(!isFull)
  }

  @Test func `jitter and loss on a long path leave the link free`() {
    var link = Link(base: 80)
    let isFull = link.isFull(afterAcks: 100, isLossy: true) { 160 - $0 % 7 }
    #expect(!isFull && !link.isLoaded)
  }

  @Test(
    arguments: [(50, false, false), (50, true, true), (200, false, true)] as [(UInt64, Bool, Bool)]
  )
  func `a standing queue fills the link if it is long or loses packets`(
    time: UInt64,
    isLossy: Bool,
    expected: Bool
  ) {
    var link = Link(base: 2)
    let isFullEarly = link.isFull(afterAcks: 12, isLossy: isLossy) { _ in time }
    let isFull = link.isFull(afterAcks: 6, isLossy: isLossy) { _ in time }
    #expect(!isFullEarly && isFull == expected && link.isLoaded)
    #expect(!link.evidence.isLoaded(at: link.now.advanced(by: LinkEvidence.loadedTime)))
  }

  @Test func `pings from before a pause don't fill the link`() {
    var link = Link(base: 2)
    let isFull = link.isFull(afterAcks: 30) { 1_000 + 40 * $0 }
    #expect(!isFull)
  }

  @Test func `a delay that lasts becomes the length of the route`() {
    var link = Link(base: 2)
    let time = RoundTrip.routeChangeTime + LinkEvidence.loadedTime
    let isFull = link.isFull(afterAcks: time.wholeMilliseconds / 40 + 6) { _ in 100 }
    #expect(!isFull && !link.isLoaded)
  }
}
