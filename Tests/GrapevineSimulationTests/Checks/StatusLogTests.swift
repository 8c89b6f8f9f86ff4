import GrapevineCore
import Testing

@testable import GrapevineTrials

/// Tests which gossiped suspicions `StatusLog` accepts as genuine.
struct StatusLogTests {
  private let accuser = MemberKey(MemberID(name: "accuser", generation: 1))
  private let member = MemberKey(MemberID(name: "member", generation: 1))

  @Test func `a recorded suspicion is accepted only for its observer and incarnation`() {
    var testimony = StatusLog()
    let before = testimony.matchSuspicion(accuser, member, 0)
    let isNew = [0, 0].map { testimony.recordSuspicion(member, $0, by: accuser) }
    let after = [0, 0, 1].map { testimony.matchSuspicion(accuser, member, $0) }
    let turned = testimony.matchSuspicion(member, accuser, 0)
    #expect(!before && !turned)
    #expect(isNew == [true, false])
    #expect(after == [true, true, false])
  }

  // Regression test, found by seed 0x434 when the engine used random numbers differently.
  @Test func `only as many unobserved suspicions are accepted as the observer raised`() {
    var testimony = StatusLog()
    testimony.recordUnobservedSuspicions(2, by: accuser)
    let admitted = [0, 0, 3, 4, 3].map { testimony.matchSuspicion(accuser, member, $0) }
    let turned = testimony.matchSuspicion(member, accuser, 0)
    #expect(admitted == [true, true, true, false, true])
    #expect(!turned)
  }
}
