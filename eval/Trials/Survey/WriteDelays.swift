import GrapevineCore

/// Measures the time until all readers hold each write, or a later value of its key.
struct WriteDelays {
  private struct Write {
    let version: Version
    let time: Instant
    let region: Int
    var missingCount: Int
    /// The number of readers in the writer's region that lack the write.
    var nearMissingCount: Int
  }

  /// The writes of one key, and how many of them each node has covered.
  private struct History {
    var writes: [Write] = []
    var covered: [Int]
  }

  private let nodeCount: Int
  private let regionCount: Int
  private var histories: [History] = []
  private var indices: [String: Int] = [:]
  private var delays: [TimeAmount] = []
  private var nearDelays: [TimeAmount] = []
  private(set) var count: Int = 0

  init(nodeCount: Int, regionCount: Int) {
    self.nodeCount = nodeCount
    self.regionCount = regionCount
  }

  var isComplete: Bool { delays.count == count }

  /// Records a write; no two members may write the same key.
  mutating func recordWrite(of key: String, by writer: Int, version: Version, at time: Instant) {
    let region = writer % regionCount
    let write = Write(
      version: version,
      time: time,
      region: region,
      missingCount: nodeCount - 1,
      nearMissingCount: (nodeCount - 1 - region) / regionCount
    )
    let index = indices[key] ?? histories.count
    if index == histories.count {
      histories.append(History(covered: Array(repeating: 0, count: nodeCount)))
      indices[key] = index
    }
    histories[index].writes.append(write)
    count += 1
  }

  mutating func recordArrival(of entry: Entry, at node: Int, time: Instant) {
    guard node < nodeCount, let index = indices[entry.key] else { return }
    while case let next = histories[index].covered[node], next < histories[index].writes.count,
      case let write = histories[index].writes[next], write.version <= entry.version
    {
      histories[index].covered[node] += 1
      histories[index].writes[next].missingCount -= 1
      if write.missingCount == 1 { delays.append(time.since(write.time)) }
      guard node % regionCount == write.region else { continue }
      histories[index].writes[next].nearMissingCount -= 1
      if write.nearMissingCount == 1 { nearDelays.append(time.since(write.time)) }
    }
  }

  /// Returns the delay that 19 of 20 writes don't exceed; an open write counts with its age.
  func percentile95(isNear: Bool, now: Instant) -> Duration {
    let open = histories.flatMap(\.writes).filter {
      (isNear ? $0.nearMissingCount : $0.missingCount) > 0
    }
    let all = ((isNear ? nearDelays : delays) + open.map { now.since($0.time) }).sorted()
    return all.isEmpty ? .zero : Duration(all[(all.count * 95 + 99) / 100 - 1])
  }
}
