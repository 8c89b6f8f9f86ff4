import GrapevineCore
import Testing

/// Tests the checks of members whose advertised address looks wrong.
struct AddressChecksTests {
  private static let interval = TimeAmount.milliseconds(500)

  private static func time(_ intervals: Int) -> Instant {
    Instant.zero.advanced(by: .seconds(1_000) + intervals * interval)
  }

  private static func step(
    _ doubts: inout AddressChecks,
    _ key: UInt64 = 1,
    host: UInt32 = 1,
    at intervals: Int
  ) -> AddressChecks.Action {
    doubts.handleMismatch(
      MemberKey(rawValue: key),
      Endpoint(ipv4: host, port: 7_000),
      now: time(intervals),
      interval: interval
    )
  }

  @Test func `a member is pinged once per interval, and reported once if it never answers`() {
    var doubts = AddressChecks()
    for turn in 0..<AddressChecks.pingLimit {
      let steps = (0..<3).map { _ in Self.step(&doubts, at: turn) }
      #expect(steps == [.ping, .wait, .wait])
      doubts.recordPing(MemberKey(rawValue: 1), SequenceNumber(turn))
    }
    let steps = (0..<3).map { Self.step(&doubts, at: AddressChecks.pingLimit + $0) }
    #expect(steps == [.report, .wait, .wait])
  }

  @Test func `one answer confirms an address until the member advertises another`() {
    var doubts = AddressChecks()
    _ = Self.step(&doubts, at: 0)
    doubts.recordPing(MemberKey(rawValue: 1), 7)
    doubts.recordAck(8, from: MemberKey(rawValue: 1))
    doubts.recordAck(7, from: MemberKey(rawValue: 2))
    #expect(Self.step(&doubts, at: 1) == .ping)
    doubts.recordAck(7, from: MemberKey(rawValue: 1))
    #expect(Self.step(&doubts, at: 2) == .wait)
    #expect(Self.step(&doubts, host: 2, at: 2) == .ping)
  }

  @Test func `the number of tracked members is limited`() {
    var doubts = AddressChecks()
    for key in 0..<UInt64(3 * AddressChecks.limit) { _ = Self.step(&doubts, key, at: 0) }
    #expect(doubts.count == AddressChecks.limit)
  }

  @Test func `a member that has this node's address in two checks in a row is reported once`() {
    var doubts = AddressChecks()
    let (a, b) = (MemberKey(rawValue: 1), MemberKey(rawValue: 2))
    let told = [[a], [a, b], [a, b], [], [a], [a]].map { doubts.recordScan($0) }
    #expect(told == [[], [a], [b], [], [], [a]])
  }
}
