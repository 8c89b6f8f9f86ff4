internal import GrapevineCommandLine
package import GrapevineCore

/// A steady stream of writes, which a ``Cluster`` performs while a scenario waits.
///
/// The writers take turns at even intervals, and each one overwrites its keys round robin.
package final class Workload {
  /// One key that one writer has set.
  struct Write {
    let time: Instant
    let node: Int
    let key: String
    let version: Version
    /// The size of the key and the value, in bytes.
    let size: Int
  }

  /// The default size of a value, which makes an entry of 12 bytes with the first key.
  static let defaultValueSize: Int = 8

  /// The writers in turn order, with nil in place of a writer that was removed.
  private var writers: [Int?]
  private let keyCount: Int
  private let valueSize: Int
  private let onWrite: (Write) -> Void
  let begin: Instant
  /// The requested writes per second of all writers together.
  let rate: Int
  /// The number of turns so far, including those of removed writers.
  private(set) var turnCount: Int = 0

  init(
    writers: [Int],
    _ options: Options,
    from begin: Instant,
    onWrite: @escaping (Write) -> Void = { _ in }
  ) {
    precondition(!writers.isEmpty, "a workload needs a writer")
    self.writers = writers
    self.begin = begin
    self.onWrite = onWrite
    keyCount = options.keyCount
    valueSize = options.workloadValueSize
    rate = options.rate * writers.count
  }
}

extension Workload {
  /// Returns a value that differs from those of the neighboring numbers, even at one byte.
  static func value(_ number: Int, size: Int) -> [UInt8] {
    (0..<size).map { UInt8(truncatingIfNeeded: number >> ($0 % 8 * 8)) }
  }

  /// The time of the next write.
  package var deadline: Instant {
    let (seconds, rest) = turnCount.quotientAndRemainder(dividingBy: rate)
    return begin + .seconds(seconds) + .nanoseconds(rest * 1_000_000_000 / rate)
  }

  /// Performs the writes that are due.
  ///
  /// Returns after 10 ms at the latest, so that a rate that is too high for the machine can't block
  /// the scenario.
  package func writeDue(to cluster: any Cluster) throws {
    let limit = cluster.now + .milliseconds(10)
    while case let now = cluster.now, deadline <= now, now < limit {
      let (round, turn) = turnCount.quotientAndRemainder(dividingBy: writers.count)
      turnCount += 1
      guard let node = writers[turn] else { continue }
      let key = "key\(round % keyCount)"
      let value = Workload.value(round / keyCount, size: valueSize)
      let version = try cluster.update(node, [.set(key: key, value: value)])
      let size = key.utf8.count + valueSize
      onWrite(Write(time: now, node: node, key: key, version: version, size: size))
    }
  }

  /// Skips a node's turns from now on.
  func remove(_ node: Int) { writers = writers.map { $0 == node ? nil : $0 } }
}
