import GrapevineCore
import Testing

/// Tests the checks of members whose advertised address looks wrong.
struct AddressDoubtsTests {
  private static let interval: UInt64 = 500_000_000

  private static func time(_ intervals: Int) -> Instant {
    Instant(nanoseconds: 1_000_000_000_000 + UInt64(intervals) * interval)
  }

  private static func step(
    _ doubts: inout AddressDoubts,
    _ key: UInt64 = 1,
    host: UInt32 = 1,
    at intervals: Int
  ) -> AddressDoubts.Step {
    doubts.note(
      MemberKey(rawValue: key),
      Endpoint(ipv4: host, port: 7_000),
      now: time(intervals),
      interval: interval
    )
  }

  @Test func `a member is asked an interval, and told of when it never answers`() {
    var doubts = AddressDoubts()
    for turn in 0..<AddressDoubts.askLimit {
      let steps = (0..<3).map { _ in Self.step(&doubts, at: turn) }
      #expect(steps == [.ask, .nothing, .nothing])
      doubts.noteAsked(MemberKey(rawValue: 1), SequenceNumber(turn))
    }
    let steps = (0..<3).map { Self.step(&doubts, at: AddressDoubts.askLimit + $0) }
    #expect(steps == [.tell, .nothing, .nothing])
  }

  @Test func `one answer settles it, until the member tells another address`() {
    var doubts = AddressDoubts()
    _ = Self.step(&doubts, at: 0)
    doubts.noteAsked(MemberKey(rawValue: 1), 7)
    doubts.noteAnswered(8, by: MemberKey(rawValue: 1))
    doubts.noteAnswered(7, by: MemberKey(rawValue: 2))
    #expect(Self.step(&doubts, at: 1) == .ask)
    doubts.noteAnswered(7, by: MemberKey(rawValue: 1))
    #expect(Self.step(&doubts, at: 2) == .nothing)
    #expect(Self.step(&doubts, host: 2, at: 2) == .ask)
  }

  @Test func `of very many members the last ones are in doubt`() {
    var doubts = AddressDoubts()
    for key in 0..<UInt64(3 * AddressDoubts.limit) { _ = Self.step(&doubts, key, at: 0) }
    #expect(doubts.count == AddressDoubts.limit)
  }

  @Test func `who has this node's address at two looks is told of once`() {
    var doubts = AddressDoubts()
    let (a, b) = (MemberKey(rawValue: 1), MemberKey(rawValue: 2))
    let told = [[a], [a, b], [a, b], [], [a], [a]].map { doubts.noteSharing($0) }
    #expect(told == [[], [a], [b], [], [], [a]])
  }
}
