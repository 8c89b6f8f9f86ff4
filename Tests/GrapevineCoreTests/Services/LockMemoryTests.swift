import GrapevineCore
import TestSupport
import Testing

/// Tests a node's replies to lock requests when it remembers or has evicted its promises.
struct LockMemoryTests {
  private let first = LockID(prefix: "test", key: "first")
  private let second = LockID(prefix: "test", key: "second")

  /// Creates a node with three peers that remembers the promise for only one lock.
  private static func makeStage() -> Stage {
    var configuration = Stage.wide
    configuration.lockMemoryLimit = 1
    return Stage(3, configuration)
  }

  @Test func `a holder keeps its lock after the promise for it is evicted`() throws {
    var stage = Self.makeStage()
    #expect(try stage.ask(0, first, 5, isHeld: true) == LockReply(first, 5, .free))
    // This evicts the promise for the first lock.
    #expect(try stage.ask(1, second, 9) == LockReply(second, 9, .free))
    for _ in 0..<2 {
      #expect(try stage.ask(0, first, 5, isHeld: true) == LockReply(first, 5, .free))
    }
    // The node still remembers the promise for the second lock.
    #expect(try stage.ask(2, second, 9) == LockReply(second, 9, .outbid))
  }

  @Test func `a claim must exceed the highest evicted epoch`() throws {
    var stage = Self.makeStage()
    #expect(try stage.ask(0, first, 5) == LockReply(first, 5, .free))
    #expect(try stage.ask(1, second, 9) == LockReply(second, 9, .free))
    // Confirming a holder with a lower epoch is safe: the last promised epoch is higher.
    #expect(try stage.ask(1, first, 3, isHeld: true) == LockReply(first, 3, .free))
    #expect(try stage.ask(2, first, 4) == LockReply(first, 5, .outbid))
    #expect(try stage.ask(2, first, 5) == LockReply(first, 5, .outbid))
    #expect(try stage.ask(2, first, 6) == LockReply(first, 6, .free))
  }

  @Test func `a holder is outbid if another member has held the lock since`() throws {
    Mutation.enableFromEnvironment()
    var stage = Self.makeStage()
    #expect(try stage.ask(0, first, 5, isHeld: true) == LockReply(first, 5, .free))
    #expect(try stage.ask(1, first, 6, isHeld: true) == LockReply(first, 6, .free))
    #expect(try stage.ask(0, first, 5, isHeld: true) == LockReply(first, 6, .outbid))
  }

  @Test func `a holder's repeated request gets the same reply`() throws {
    var stage = Self.makeStage()
    // A mere claim with a higher epoch doesn't depose the holder.
    #expect(try stage.ask(2, first, 7) == LockReply(first, 7, .free))
    for _ in 0..<2 {
      #expect(try stage.ask(0, first, 5, isHeld: true) == LockReply(first, 5, .free))
    }
    #expect(try stage.ask(1, first, 6) == LockReply(first, 7, .outbid))
  }
}

extension LockReply {
  fileprivate init(_ id: LockID, _ epoch: LockEpoch, _ answer: LockAnswer) {
    self.init(id: id, epoch: epoch, answer: answer)
  }
}

extension Stage {
  /// Sends a member's lock request to the node, and returns the reply.
  fileprivate mutating func ask(
    _ index: Int,
    _ id: LockID,
    _ epoch: LockEpoch,
    isHeld: Bool = false
  ) throws -> LockReply {
    let request = LockRequest(id: id, epoch: epoch, isHeld: isHeld)
    guard case .locks(let replies) = try ask(index, .locks([request])), replies.count == 1 else {
      throw MalformedDatagram.malformed
    }
    return replies[0]
  }
}
