internal import GrapevineCore

/// Generates the keys and random values for ``Sync`` from a seed, on demand.
///
/// Nothing is cached, so that the measured memory belongs to the cluster alone.
struct SyncPayload {
  private let baseSeed: UInt64
  private let options: Options
  private var keyCount: Int { options.keyCount }

  init(_ options: Options, run: Int) {
    var random = Xoshiro256(seed: options.seed &+ UInt64(run))
    baseSeed = random.next()
    self.options = options
  }

  private func key(_ index: Int) -> String { "key-\(index)" }

  func entry(_ index: Int) -> (key: String, value: [UInt8]) { (key(index), value(index)) }

  /// Returns the size of the value at `index`.
  ///
  /// The large value (`--big-value`) is in the middle, so that normal values come before and after
  /// it.
  private func valueSize(_ index: Int) -> Int {
    index == keyCount / 2 ? options.bigValueSize ?? options.valueSize : options.valueSize
  }

  func value(_ index: Int) -> [UInt8] {
    let size = valueSize(index)
    var random = Xoshiro256(seed: baseSeed &+ UInt64(index))
    var bytes: [UInt8] = []
    bytes.reserveCapacity(size)
    while bytes.count < size {
      withUnsafeBytes(of: random.next().littleEndian) { bytes += $0.prefix(size - bytes.count) }
    }
    return bytes
  }

  /// The total size of all keys and values, in bytes.
  var size: Int { (0..<keyCount).reduce(0) { $0 + key($1).utf8.count + valueSize($1) } }

  /// Sets all keys, in batches.
  func write(to node: Int, of cluster: any Cluster) throws {
    for start in stride(from: 0, to: keyCount, by: 1_000) {
      let batch = start..<min(keyCount, start + 1_000)
      try cluster.update(node, batch.map { .set(key: key($0), value: value($0)) })
    }
  }
}
