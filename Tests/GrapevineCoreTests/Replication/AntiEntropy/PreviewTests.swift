import GrapevineCore
import Testing

/// Tests the ring announcements that overtake their member's other entries.
struct PreviewTests {
  private static let scope: LockScope = LockScope(prefix: "test")

  private static func announcement(_ value: [UInt8], at version: Version) -> StoredEntry {
    let key = ReservedKeys.lockScope + scope.digits
    return StoredEntry(key: key, value: value, version: version, isDeleted: false)
  }

  private static func push(_ sections: [UInt8], to stage: inout Stage) {
    var bytes: [UInt8] = []
    let key = stage.engine.ownKey
    PushHeader(hops: 1, arc: Arc(lower: key, upper: key)).write(to: &bytes)
    stage.send(0, .push, bytes + sections)
  }

  private static func preview(
    _ entry: StoredEntry,
    after base: Version = 0,
    of member: Int = 1,
    to stage: inout Stage
  ) {
    var (content, bytes): ([UInt8], [UInt8]) = ([], [])
    entry.write(after: base, to: &content)
    Signal.preview(base: base, entries: content.indices)
      .writePush(of: stage.key(member), from: content, to: &bytes)
    push(bytes, to: &stage)
  }

  private static func values(_ stage: Stage) -> [[UInt8]] {
    stage.engine.snapshot(of: scope, now: stage.now).members.map(\.announcement.value)
  }

  @Test func `a ring reads the newest preview, and the replica once that is newer`() {
    var stage = Stage(3)
    Self.preview(Self.announcement([2], at: 20), to: &stage)
    Self.preview(Self.announcement([1], at: 10), to: &stage)
    #expect(Self.values(stage) == [[2]] && stage.engine.version(of: stage.key(1)) == 0)
    #expect(stage.count(of: .peerChanged(stage.members[1].id)) == 1)
    let entry = Self.announcement([3], at: 30)
    Self.push(HandMadeSection(base: 0, end: 30, entries: [entry]).bytes(stage.key(1)), to: &stage)
    #expect(Self.values(stage) == [[3]])
  }

  @Test func `a preview is ignored if it builds on an entry that is missing`() {
    var stage = Stage(3)
    Self.preview(Self.announcement([2], at: 20), after: 10, to: &stage)
    #expect(Self.values(stage).isEmpty)
    Self.preview(Self.announcement([1], at: 10), to: &stage)
    Self.preview(Self.announcement([2], at: 20), after: 10, to: &stage)
    #expect(Self.values(stage) == [[2]])
  }

  @Test func `a preview ends if its replica doesn't grow`() {
    var stage = Stage(3)
    Self.preview(Self.announcement([1], at: .max), to: &stage)
    stage.run(for: Duration(Previews.stallLimit) - .seconds(1))
    #expect(Self.values(stage) == [[1]])
    stage.run(for: .seconds(2))
    #expect(Self.values(stage).isEmpty && stage.count(of: .peerChanged(stage.members[1].id)) == 2)
  }

  @Test func `previews stay within their size limit`() throws {
    var stage = Stage(20)
    let value = [UInt8](repeating: 1, count: Previews.sizeLimit / 18)
    for member in 0..<20 { Self.preview(Self.announcement(value, at: 1), of: member, to: &stage) }
    #expect(Self.values(stage).count == 17)
    try stage.engine.verifyInvariants()
  }
}
