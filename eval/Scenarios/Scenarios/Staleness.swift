internal import GrapevineCommandLine
internal import GrapevineCore

/// Tracks how long observers wait for each write, or for a later value of the same key.
///
/// It stores a write only until all observers have it, and an arrival touches only its own key.
struct Staleness {
  /// The maximum number of observers: each one has a bit in a word.
  static let observerLimit: Int = UInt64.bitWidth

  private struct Key: Hashable {
    let owner: String
    let key: String
  }

  private struct PendingWrite {
    let time: Instant
    let version: Version
    let size: Int
    /// The bits of the observers that still lack the write.
    var missing: UInt64
  }

  private let bits: [Int: UInt64]
  private let begin: Instant
  let slice: TimeAmount
  /// The writes that some observer lacks, oldest first.
  private var pending: [Key: [PendingWrite]] = [:]
  /// The staleness of each write at each observer other than its writer.
  private(set) var histogram: Histogram = Histogram()
  /// For each time slice, the highest age of a write that an observer lacked, in milliseconds.
  private(set) var oldestAges: [Double] = []
  /// The key and value bytes of the entries that were new to an observer, summed over observers.
  private(set) var updateSize: Int = 0
  /// The number of writes that some observer still lacked at the end.
  private(set) var missingCount: Int = 0

  init(observers: [Int], from begin: Instant, slice: TimeAmount) {
    precondition(2...Staleness.observerLimit ~= observers.count, "\(observers.count) observers")
    bits = Dictionary(uniqueKeysWithValues: observers.enumerated().map { ($1, 1 << UInt64($0)) })
    self.begin = begin
    self.slice = slice
  }
}

extension Staleness {
  /// Starts tracking a write of the member `owner`.
  mutating func add(_ write: Workload.Write, of owner: String) {
    let all = UInt64.max >> (UInt64.bitWidth - bits.count)
    let missing = all & ~(bits[write.node] ?? 0)
    pending[Key(owner: owner, key: write.key), default: []].append(
      PendingWrite(time: write.time, version: write.version, size: write.size, missing: missing)
    )
  }

  /// Records that an observer has an entry, which also covers the earlier writes of its key.
  mutating func record(_ arrival: Arrival) {
    let key = Key(owner: arrival.owner, key: arrival.key)
    guard let bit = bits[arrival.node], var writes = pending.removeValue(forKey: key) else {
      return
    }
    let last = writes.lastIndex { $0.version <= arrival.version } ?? -1
    var index = last
    while index >= 0, writes[index].missing & bit != 0 {
      if index == last { updateSize += writes[index].size }
      writes[index].missing &= ~bit
      histogram.add(arrival.time.since(writes[index].time))
      if writes[index].missing == 0 { recordAges(from: writes[index].time, to: arrival.time) }
      index -= 1
    }
    writes.removeFirst(writes.firstIndex { $0.missing != 0 } ?? writes.count)
    if !writes.isEmpty { pending[key] = writes }
  }

  /// Ends the measurement; a write that an observer still lacks counts with its age at `end`.
  mutating func finish(at end: Instant) {
    for write in pending.values.joined() {
      missingCount += 1
      for _ in 0..<write.missing.nonzeroBitCount { histogram.add(end.since(write.time)) }
      recordAges(from: write.time, to: end)
    }
    pending = [:]
    recordAges(from: end, to: end)
  }

  /// Records a write's age in each slice during which some observer lacked it.
  private mutating func recordAges(from written: Instant, to arrived: Instant) {
    let (start, end) = (written.since(begin), max(written, arrived).since(begin))
    for index in Int(start / slice)...Int(end / slice) {
      while oldestAges.count <= index { oldestAges.append(0) }
      let age = min(end, slice * (index + 1)) - start
      oldestAges[index] = max(oldestAges[index], Duration(age).milliseconds)
    }
  }
}
