internal import GrapevineCommandLine
internal import GrapevineCore

/// How long each of many writes takes until all hold it that were to.
struct WriteLag {
  private struct Write {
    let writer: Int
    let name: String
    let version: Version
    let begin: Instant
    /// The nodes that are still to come to hold it.
    var missing: Set<Int>
  }

  private var pending: [Write] = []
  private(set) var writeCount = 0
  /// Writes whose writer was gone before all held them.
  private(set) var voidCount = 0
  /// Milliseconds of the writes that all hold.
  private(set) var lags: [Double] = []

  var pendingCount: Int { pending.count }

  /// Adds a write that `nodes`, other than the writer, are to come to hold.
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

  /// Notes what a node has come to hold.
  mutating func look(at node: Int, of cluster: any Cluster) {
    for index in pending.indices.reversed() where pending[index].missing.contains(node) {
      let write = pending[index]
      guard cluster.holds(write.version, of: write.name, at: node) else { continue }
      pending[index].missing.remove(node)
      guard pending[index].missing.isEmpty else { continue }
      pending.remove(at: index)
      lags.append(cluster.now.passed(since: write.begin).milliseconds)
    }
  }

  /// Waits no longer for a node that is gone, nor for what it wrote itself.
  mutating func remove(_ node: Int) {
    for index in pending.indices { pending[index].missing.remove(node) }
    pending.removeAll(where: \.missing.isEmpty)
    voidCount += pending.count { $0.writer == node }
    pending.removeAll { $0.writer == node }
  }
}
