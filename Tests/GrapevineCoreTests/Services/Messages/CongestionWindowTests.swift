import GrapevineCore
import Testing

struct CongestionWindowTests {
  /// A sender that always fills its window, on a path whose round trip is 2 ms.
  private struct Sender {
    var window: CongestionWindow = CongestionWindow()
    var delay: PathDelay = PathDelay()
    var now: Instant = .zero

    /// Sends for some round trips, and returns the number of packets in each.
    @discardableResult
    mutating func send(rounds: Int, queueing: TimeAmount = .zero) -> [Int] {
      (0..<rounds).map { _ in
        let (sentAt, time) = (now, TimeAmount.milliseconds(2) + queueing)
        var count: Int = 0
        while window.hasCapacity {
          window.recordPackets(1, ofSize: 1_400)
          count += 1
        }
        window.recordPoll(sentAt)
        now = now.advanced(by: time)
        window.handleReply(to: sentAt, delay.add(time, at: now), at: now)
        return count
      }
    }
  }

  @Test(arguments: [(30, 1, false), (200, 1, true), (30, 11, true)])
  func `recent jitter isn't taken for a queue`(trip: UInt64, seconds: UInt64, isQueue: Bool) {
    var delay = PathDelay()
    delay.add(.milliseconds(20), at: .zero)
    delay.addOvertaken(.milliseconds(300), at: .zero)
    let now = Instant.zero.advanced(by: .seconds(seconds))
    let direct = delay.add(.milliseconds(20), at: now)
    #expect((delay.add(.milliseconds(trip), at: now) > direct) == isQueue)
  }

  @Test func `a window begins at ten packets, and doubles after three prompt replies`() {
    var sender = Sender()
    #expect(sender.send(rounds: 5) == [10, 11, 11, 22, 43])
  }

  @Test func `a long queue shrinks the window to one packet without any loss`() {
    var sender = Sender()
    sender.send(rounds: 1)
    #expect(sender.send(rounds: 30, queueing: .milliseconds(100)).last == 1)
  }

  @Test(arguments: [(UInt64(0), 10), (20, 3)])
  func `losses shrink the window further if packets wait in a queue`(wait: UInt64, minimum: Int) {
    var sender = Sender()
    sender.send(rounds: 1)
    sender.send(rounds: 3, queueing: .milliseconds(wait))
    for _ in 0..<10 { sender.window.handleLoss(at: sender.now, recoveryTime: .zero) }
    #expect(sender.send(rounds: 1) == [minimum])
  }
}
