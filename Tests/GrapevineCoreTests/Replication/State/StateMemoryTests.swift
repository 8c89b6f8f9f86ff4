import TestSupport
import GrapevineCore
import Testing

/// Tests a state's memory footprint and the allocations of its operations.
struct StateMemoryTests {
  private static let value = [UInt8](repeating: 7, count: 100)

  private static func filled(_ count: Int) -> VersionedState {
    Samples.state {
      for index in 0..<count { _ = $0.set(key: "key \(index)", value: value) }
    }
  }

  private static func contentSize(of state: VersionedState) -> Int {
    var size = 0
    state.forEach { entry in
      size += entry.size
      return true
    }
    return size
  }

  @Test(.slow, arguments: [1_000, 10_000, 30_000])
  func `entries of 100 bytes have at most a third of overhead`(count: Int) {
    let state = Self.filled(count)
    let size = Self.contentSize(of: state)
    #expect((size..<size * 4 / 3).contains(state.footprint), "\(state.footprint) for \(size)")
  }

  @Test func `a state with one small entry uses less than 400 bytes`() {
    #expect(Samples.state().footprint == 0)
    #expect(Samples.state { _ = $0.set(key: "role", value: Array("web".utf8)) }.footprint < 400)
  }

  @Test func `a repeatedly overwritten key uses a bounded amount of memory`() {
    var state = Samples.state()
    for index in 0..<5_000 {
      _ = state.set(key: "load", value: Array("value \(index)".utf8))
      #expect(state.footprint < 1_500)
    }
    state.checkInvariants()
  }

  @Test(.slow) func `overwritten values are reclaimed in a large state`() {
    var state = Self.filled(3_000)
    let before = state.footprint
    for index in 0..<30_000 { _ = state.set(key: "load", value: Array("value \(index)".utf8)) }
    state.checkInvariants()
    #expect(state.footprint < before + 40_000)
  }

  @Test func `a repeatedly overwritten large value is stored only once`() {
    var state = Self.filled(100)
    for index in 0..<50 {
      _ = state.set(key: "image", value: [UInt8](repeating: UInt8(index), count: 200_000))
      _ = state.set(key: "load", value: [UInt8(index)])
      #expect(state.footprint < 260_000)
    }
    state.checkInvariants()
  }

  @Test func `an emptied and compacted state frees its memory`() {
    var state = Self.filled(10_000)
    for index in 0..<10_000 { _ = state.delete(key: "key \(index)") }
    state.compact(upTo: state.version)
    state.checkInvariants()
    #expect(state.entryCount == 0 && state.footprint < 256)
  }

  @Test func `setting a key allocates little`() throws {
    var state = Self.filled(10_000)
    // The storage grows occasionally; these few writes finish before the next growth.
    let set = try Allocations.count {
      for index in 0..<10 { _ = state.set(key: "key \(index)", value: [1]) }
    }
    #expect(set.size < 10 * 1_024 + 40_000)
  }

  @Test func `a change during a snapshot copies one page, not the whole state`() throws {
    var state = Self.filled(10_000)
    let size = Self.contentSize(of: state)
    let writer = SnapshotWriter(key: MemberKey(rawValue: 1), state: state, replica: .none)
    let set = try Allocations.count { _ = state.set(key: "key 1", value: [1]) }
    #expect(set.size < 60_000 && size > 1_000_000)
    #expect(writer.progress.version + 1 == state.version)
  }

  @Test func `encoding entries allocates nothing`() throws {
    let state = Self.filled(1_000)
    var bytes: [UInt8] = []
    bytes.reserveCapacity(200_000)
    let writing = try Allocations.count {
      var last: Version = 0
      state.forEach { entry in
        entry.write(after: last, to: &bytes)
        last = entry.version
        return true
      }
    }
    #expect(bytes.count > 100_000 && writing.size == 0)
  }

  @Test func `applying entries allocates in proportion to their size`() throws {
    let state = Self.filled(5_000)
    var section = HandMadeSection(end: 5_000)
    state.forEach { entry in
      section.entries.append(entry)
      return true
    }
    let bytes = section.bytes()
    var reader = WireReader(0..<bytes.count)
    let read = try #require(try Section.read(bytes.span, &reader).state)
    var replica = Samples.state()
    var log = ChangeLog(isRecording: false)
    let limits = EntryLimits(entryCount: 5_000, keySize: 100, valueSize: 100)
    let taking = try Allocations.count {
      replica.apply(read, bytes.span, limits: limits, log: &log)
    }
    #expect(taking.result == .accepted && replica.entryCount == 5_000)
    #expect(taking.size < 4 * bytes.count)
    #expect(replica.text == state.text)
  }
}
