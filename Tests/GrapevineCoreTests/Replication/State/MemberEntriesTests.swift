import TestSupport
import GrapevineCore
import Testing

/// Tests the content and the cost of a snapshot of the members.
struct MemberEntriesTests {
  /// Creates a node with one live key and `count` deleted keys.
  private static func engine(deleted count: Int) throws -> Engine {
    var engine = Engine.alone()
    _ = try engine.update([.set("stays", to: "v")], now: Engine.start)
    for index in 0..<count {
      let key = "key-\(index)"
      _ = try engine.update([.set(key, to: "v"), .delete(key: key)], now: Engine.start)
    }
    return engine
  }

  @Test(.slow) func `a snapshot costs the same however many keys were deleted`() throws {
    let few = try Self.engine(deleted: 1)
    let many = try Self.engine(deleted: 20_000)
    // Warm up, so that one-time allocations are not counted.
    _ = few.members(now: Engine.start)
    let (_, fewSize) = try Allocations.count { few.members(now: Engine.start) }
    let (members, manySize) = try Allocations.count { many.members(now: Engine.start) }
    #expect(manySize == fewSize)
    let (entries, entriesSize) = try Allocations.count { members[0].entries }
    #expect(entries.map(\.key) == ["stays"] && entriesSize < 1_000)
    #expect(members[0].allEntries.count == 20_001)
  }

  @Test func `a write beside a snapshot copies only a part of the table of keys`() throws {
    var engine = Engine.alone()
    let keys = (0..<13_000).map { "key-\($0)" }
    for key in keys { _ = try engine.update([.set(key, to: key)], now: Engine.start) }
    let member = engine.localMember(now: Engine.start)
    let (_, size) = try Allocations.count {
      try? engine.update([.set(keys[7], to: "new")], now: Engine.start)
    }
    #expect(size < 8 * keys.count)
    #expect(keys.allSatisfy { member[$0] == Array($0.utf8) })
    #expect(engine.localMember(now: Engine.start)[keys[7]] == Array("new".utf8))
  }

  @Test func `a snapshot is unaffected by later changes`() throws {
    var engine = try Self.engine(deleted: 2)
    try engine.beginLeaving(now: Engine.start)
    let member = engine.localMember(now: Engine.start)
    let before = member.allEntries
    #expect(before.map(\.description) == ["stays=v@1", "key-0 deleted@3", "key-1 deleted@5"])
    for index in 0..<2_000 {
      _ = try engine.update([.set("stays", to: "\(index)")], now: Engine.start)
    }
    _ = try engine.update([.delete(key: "stays")], now: Engine.start)
    #expect(member.allEntries == before && member.entries == [before[0]])
    #expect(member["stays"] == Array("v".utf8) && member["key-0"] == nil && member["none"] == nil)
    #expect(member[ReservedKeys.prefix + "leaving"] == nil)
    #expect(member != engine.localMember(now: Engine.start))
  }
}
