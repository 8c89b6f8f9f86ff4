import GrapevineCore
import Testing

struct RingAnnouncementTests {
  private static let zeros = [UInt8](repeating: 0, count: 7)
  /// The first part of an announcement that holds lock 1 and is queued for lock 2.
  private static let firstPart = [[1, 7], zeros, [1, 1], zeros, [1, 2], zeros].flatMap { $0 }

  private func announcement(_ states: [ListedLock.State]) -> RingAnnouncement {
    RingAnnouncement(
      .init(rules: 7, isReady: true),
      locks: states.enumerated().map { ListedLock(LockID(rawValue: UInt64($0 + 1)), $1) }
    )
  }

  @Test func `an announcement has the documented encoding, and trailing bytes are ignored`() {
    var announcement = announcement([.held, .queued, .declined])
    announcement.header.isWithdrawn = true
    let value = Self.firstPart + [1, 1, 3] + Self.zeros + [0, 0]
    #expect(announcement.encoded(sizeLimit: 100) == value)
    #expect(RingAnnouncement(value + [9]) == announcement)
  }

  @Test func `the time of the longest load follows the place`() {
    var loaded = announcement([.held])
    let plain = loaded.encoded(sizeLimit: 100)
    (loaded.name, loaded.header.place, loaded.header.loadSeconds) = ("r", 3, 9)
    #expect(loaded.encoded(sizeLimit: 100) == plain + [1, 0x72, 3, 9])
    #expect(RingAnnouncement(plain + [1, 0x72, 3, 9]) == loaded)
  }

  @Test func `a number of shards above the limit is ignored`() {
    var service = announcement([.held])
    let plain = service.encoded(sizeLimit: 100)
    (service.name, service.header.shardCount) = ("r", 4_096)
    #expect(service.encoded(sizeLimit: 100) == plain + [1, 0x72, 0, 0, 0x80, 0x20])
    #expect(RingAnnouncement(plain + [1, 0x72, 0, 0, 0x80, 0x20]) == service)
    #expect(RingAnnouncement(plain + [1, 0x72, 0, 0, 0x81, 0x20])?.header.shardCount == 0)
  }

  @Test func `the ring's name is appended if it fits`() {
    let plain = announcement([.held]).encoded(sizeLimit: 100)
    var named = announcement([.held])
    named.name = "é"
    #expect(named.encoded(sizeLimit: 100) == plain + [2, 0xC3, 0xA9])
    named.header.loadChanges = 3
    #expect(named.encoded(sizeLimit: 100) == plain + [2, 0xC3, 0xA9, 0, 0, 0, 3])
    #expect(RingAnnouncement(plain + [2, 0xC3, 0xA9, 0, 0, 0, 3, 9]) == named)
    named.header.loadChanges = 0
    #expect(RingAnnouncement(plain + [1, 0xC3]) == announcement([.held]))
    for (size, limit) in [(256, 1_000), (100 - plain.count, 100)] {
      named.name = String(repeating: "x", count: size)
      #expect(named.encoded(sizeLimit: limit) == plain)
    }
  }

  @Test func `the first part alone decodes as a short announcement, unless truncated`() {
    var short = announcement([.held, .queued])
    short.header.isExtended = false
    #expect(RingAnnouncement(Self.firstPart) == short)
    #expect(RingAnnouncement(Self.firstPart + [9]) == short)
    for size in Self.firstPart.indices {
      #expect(RingAnnouncement(Array(Self.firstPart[..<size])) == nil)
    }
  }

  @Test(arguments: [29, 3_213, 100_000])
  func `an announcement sets a flag if not all locks fit`(size: Int) throws {
    for count in [1, size / 8 - 3, size / 8].filter({ $0 > 0 }) {
      let value = announcement(.init(repeating: .held, count: count)).encoded(sizeLimit: size)
      let read = try #require(RingAnnouncement(value))
      #expect(value.count <= size && read.header.isTruncated == (read.locks.count < count))
      #expect(read.header.isTruncated == (count == size / 8))
      // This flag counts if the value has no room for the extension.
      #expect((value[0] & 2 != 0) == (count > RingAnnouncement.capacity(in: size)))
    }
    #expect(announcement([.held]).encoded(sizeLimit: 28) == [])
  }

  @Test func `a list above the limit is refused`() {
    var value = [UInt8](repeating: 0, count: 9)
    value.appendVarint(UInt64(RingAnnouncement.lockLimit + 1))
    #expect(RingAnnouncement(value + [UInt8](repeating: 0, count: 40_000)) == nil)
  }

  @Test func `changes round-trip, and malformed changes decode as empty`() {
    let changes = announcement([.unlisted, .held, .declined, .queued, .held]).locks
    let value = RingAnnouncement.encoded(changes: changes)
    #expect(RingAnnouncement.changes(in: value) == changes)
    #expect(RingAnnouncement.changes(in: value.dropLast()) == [])
  }
}
