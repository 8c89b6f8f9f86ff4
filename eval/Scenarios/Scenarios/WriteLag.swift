internal import GrapevineCommandLine
internal import GrapevineCore

/// Tracks how long each of many concurrent writes takes to reach all of its target nodes.
struct WriteLag {
  private struct Write {
    let writer: Int
    let name: String
    let version: Version
    let begin: Instant
    /// The nodes that haven't received the write yet.
    var missing: Set<Int>
  }

  private var pending: [Write] = []
  private(set) var writeCount = 0
  /// The number of writes whose writer left or died before they reached all nodes.
  private(set) var abandonedCount = 0
  /// The lag of each completed write, in milliseconds.
  private(set) var lags: [Double] = []

  var pendingCount: Int { pending.count }

  /// Starts tracking `writer`'s latest write, which must reach all other `nodes`.
  mutating func add(by writer: Int, of cluster: any Cluster, at begin: Instant, for nodes: [Int]) {
    writeCount += 1
    let missing = Set(nodes).subtracting([writer])
    guard !missing.isEmpty else { return }
    let name = cluster.name(of: writer)
    let version = cluster.version(of: name, at: writer) ?? 0
    pending.append(
      Write(writer: writer, name: name, version: version, begin: begin, missing: missing)
    )
  }

  /// Records which pending writes have reached `node`.
  mutating func poll(_ node: Int, of cluster: any Cluster) {
    for index in pending.indices.reversed() where pending[index].missing.contains(node) {
      let write = pending[index]
      guard cluster.hasVersion(write.version, of: write.name, at: node) else { continue }
      pending[index].missing.remove(node)
      guard pending[index].missing.isEmpty else { continue }
      pending.remove(at: index)
      lags.append(cluster.now.duration(since: write.begin).milliseconds)
    }
  }

  /// Stops waiting for a node that is gone, and abandons the pending writes that this node made.
  mutating func remove(_ node: Int) {
    for index in pending.indices { pending[index].missing.remove(node) }
    pending.removeAll(where: \.missing.isEmpty)
    abandonedCount += pending.count { $0.writer == node }
    pending.removeAll { $0.writer == node }
  }
}
