import GrapevineCore
import Testing

struct PullWindowTests {
  private static func time(_ seconds: Int) -> Instant { .zero + .seconds(seconds) }

  @Test(arguments: [(true, 2), (false, 16)])
  func `losses shrink the window to its minimum, and prompt answers open it fully`(
    isDetached: Bool,
    minimum: Int
  ) {
    var window = PullWindow()
    window.restart(isDetached: isDetached)
    for time in (1...20).map(Self.time) { window.recordLoss(sentAt: time, now: time) }
    #expect(window.size == minimum)
    for time in (21...200).map(Self.time) {
      window.recordAnswer(packetCount: 8, sentAt: time, delay: .zero, now: time)
    }
    #expect(window.size == PullRequest.windowLimit)
  }

  @Test func `the answers that waited in one long queue shrink the window once`() {
    var window = PullWindow()
    for _ in 0..<4 {
      window.recordAnswer(
        packetCount: 8,
        sentAt: Self.time(1),
        delay: .seconds(1),
        now: Self.time(2)
      )
    }
    #expect(window.size == 28)
  }
}
