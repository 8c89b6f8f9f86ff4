import GrapevineCore
import Testing

@Suite struct `A pending push` {
  private static func key(_ index: Int) -> MemberKey { MemberKey(rawValue: UInt64(index)) }

  @Test(arguments: [false, true])
  func `is marked incomplete when updates exceed the limit`(isOfNewcomers: Bool) {
    var pending = PendingPush()
    func add(_ index: Int) {
      if isOfNewcomers {
        pending.add(newMember: Self.key(index))
      } else {
        pending.add(status: Self.key(index))
      }
    }
    for index in 1...PendingPush.limit { add(index) }
    add(1)
    #expect(!pending.isIncomplete)
    add(PendingPush.limit + 1)
    #expect(pending.isIncomplete)
    #expect(pending.statuses.count + pending.newMembers.count == PendingPush.limit)
  }

  @Test func `puts the node's own status first, even when it is full`() {
    var pending = PendingPush()
    for index in 1...PendingPush.limit + 1 { pending.add(status: Self.key(index)) }
    let own = Self.key(9_999)
    pending.add(ownStatus: own)
    pending.add(ownStatus: own)
    #expect(pending.statuses.first == own)
    #expect(pending.statuses.count == PendingPush.limit + 1)
  }
}
