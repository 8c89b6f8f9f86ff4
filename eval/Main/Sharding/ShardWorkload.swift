internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineSharding

/// Measures a placement algorithm on a fixed set of peers and keys.
struct ShardWorkload {
  let peers: [Shard.Peer]
  let added: Shard.Peer
  let keys: [ShardKey]
  /// The same peers in random order.
  let shuffled: [Shard.Peer]

  /// Measures an algorithm, given an instance without peers.
  ///
  /// `difference` computes the exact difference between two placements. If it is nil, the
  /// difference is estimated by looking up all ``keys``.
  func measure<Placed: Sharder<Shard.Peer>>(
    _ empty: Placed,
    difference: ((_ before: Placed, _ after: Placed) -> OwnershipDifference)? = nil
  ) throws -> JSON {
    var placed = empty
    placed.replacePeers(with: peers)
    let shares = try balance(placed)
    // Measures the share of keys that move when `peer` is added or removed. Ideally, only that
    // peer's share moves.
    func move(_ peer: Shard.Peer, leaving changed: [Shard.Peer], among all: [Shard.Peer]) -> JSON {
      var other = placed
      other.replacePeers(with: changed)
      let change =
        difference?(placed, other) ?? placed.difference(to: other, for: .readWrite, among: keys)
      let between = change.moves.filter { $0.from != peer.name && $0.to != peer.name }
        .reduce(0) { $0 + $1.share }
      return ["moved": change.movedShare, "ideal": share(of: peer, among: all), "between": between]
    }
    let threeOwnerTime = peers.count < 3 ? 0 : try lookupTime(placed, count: 3)
    return [
      "share_min": shares.min(), "share_max": shares.max(),
      "share_deviation": standardDeviation(shares),
      "added": move(added, leaving: peers + [added], among: peers + [added]),
      "removed": move(peers[peers.count - 1], leaving: peers.dropLast(), among: peers),
      "lookup_ns": try lookupTime(placed, count: 1), "lookup_of_three_ns": threeOwnerTime,
      "replace_ms": replacementTime(empty, peers),
      "replace_unsorted_ms": replacementTime(empty, shuffled), "memory_bytes": placed.memorySize,
    ]
  }

  /// Returns each peer's share of the keys, relative to the share that its weight calls for.
  private func balance(_ placed: some Sharder<Shard.Peer>) throws -> [Double] {
    var counts: [String: Int] = [:]
    for key in keys { counts[try placed.owner(of: key, for: .readWrite).name, default: 0] += 1 }
    return peers.map { peer in
      Double(counts[peer.name] ?? 0) / (Double(keys.count) * share(of: peer, among: peers))
    }
  }

  private func share(of peer: Shard.Peer, among peers: [Shard.Peer]) -> Double {
    Double(peer.weight) / Double(peers.reduce(0) { $0 + $1.weight })
  }

  private func standardDeviation(_ values: [Double]) -> Double {
    let mean = values.reduce(0, +) / Double(values.count)
    let squares = values.reduce(0) { $0 + ($1 - mean) * ($1 - mean) }
    return (squares / Double(values.count)).squareRoot()
  }

  /// Returns the median nanoseconds to look up `count` owners of a key.
  private func lookupTime(_ placed: some Sharder<Shard.Peer>, count: Int) throws -> Double {
    func measure(_ keys: ArraySlice<ShardKey>) throws -> Double {
      var checksum = 0
      let begin = MachineClock.now
      if count == 1 {
        for key in keys { checksum &+= try placed.owner(of: key, for: .readWrite).weight }
      } else {
        for key in keys {
          checksum &+= (try? placed.owners(of: key, count: count, for: .readWrite))?.count ?? 0
        }
      }
      let time = Double(MachineClock.now.since(begin).nanoseconds) / Double(keys.count)
      guard checksum > 0 else { throw CommandError("no key has an owner") }
      return time
    }
    // Use as many keys as fit in 20 ms. Repeating only a few would mostly hit the processor's
    // caches.
    let first = try measure(keys.prefix(1_000))
    let keyCount = Int(max(100, min(Double(keys.count), 2e7 / max(first, 0.1))))
    return try (0..<9).map { _ in try measure(keys.prefix(keyCount)) }.sorted()[4]
  }

  /// Returns the median milliseconds to replace all peers.
  private func replacementTime(_ empty: some Sharder<Shard.Peer>, _ peers: [Shard.Peer]) -> Double {
    let times = (0..<25).map { _ in
      var placed = empty
      let begin = MachineClock.now
      placed.replacePeers(with: peers)
      return MachineClock.now.duration(since: begin).milliseconds
    }
    return times.sorted()[12]
  }
}
