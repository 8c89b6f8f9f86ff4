internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineSharding

/// Compares placement algorithms by balance, keys moved on membership changes, and speed.
enum Shard {
  /// A synthetic node that can own keys.
  struct Peer: ShardPeer {
    let name: String
    let state = PeerState.participant
    let weight: Int
  }

  static func run(_ measurement: Measurement) throws -> Outcome {
    let options = measurement.options
    let keys = (0..<options.keyCount).map { _ in ShardKey(rawValue: measurement.random.next()) }
    // The peers are sorted by name, like a node's member list.
    let peers = (0..<options.nodes).map { index in
      Peer(
        name: Measurement.nodeName(index, of: options.nodes),
        weight: options.weights[index % options.weights.count]
      )
    }
    var shuffled = peers
    measurement.random.shuffle(&shuffled)
    let added = Peer(name: "one-more", weight: options.weights[0])
    let work = ShardWorkload(peers: peers, added: added, keys: keys, shuffled: shuffled)
    var results: Column.Rows = []
    for algorithm in options.algorithms {
      measurement.progress.report("\(algorithm.rawValue) with \(options.nodes) nodes")
      switch algorithm {
      case .ring:
        for tokens in options.tokens {
          let ring = try HashRing<Peer>(tokensPerNode: tokens)
          let figures = try work.measure(ring) { $0.difference(to: $1, for: .readWrite) }
          results.append(("ring \(tokens)", figures))
        }
      case .rendezvous: results.append(("rendezvous", try work.measure(Rendezvous())))
      case .multiprobe: results.append(("multiprobe", try work.measure(Multiprobe())))
      }
    }
    return outcome(results)
  }

  private static func outcome(_ results: Column.Rows) -> Outcome {
    var outcome = Outcome()
    outcome.figures = results
    var moves = [["", "one added", "× ideal", "one removed", "× ideal", "between others"]]
    for (name, figures) in results {
      func share(_ path: String) -> Double { figures[path] ?? 0 }
      let between = share("added.between") + share("removed.between")
      let moved = ["added", "removed"].flatMap { change -> [Double] in
        [share("\(change).moved") * 100, share("\(change).moved") / share("\(change).ideal")]
      }
      moves.append([name] + (moved + [between * 100]).map { $0.fixed(3) })
      if between > 0 { outcome.failures.append("\(name) moves keys between two nodes that stay") }
    }
    let balance = ["min", "max", "deviation"].map { Column($0, "share_\($0)", digits: 3) }
    let speed = [
      Column("one owner ns", "lookup_ns", digits: 1),
      Column("three ns", "lookup_of_three_ns", digits: 1),
      Column("replace ms", "replace_ms", digits: 4),
      Column("unsorted ms", "replace_unsorted_ms", digits: 4),
      Column("memory", "memory_bytes") { $0.asBytes },
    ]
    outcome.lines = ["a node's share of the keys, where 1 is what its weight calls for:", ""]
    outcome.lines += TextTable.lines("", balance, results)
    outcome.lines += ["", "keys that change owner, in percent and relative to the ideal:", ""]
    outcome.lines += TextTable.lines(moves)
    outcome.lines += ["", "times, and memory without the nodes' names:", ""]
    outcome.lines += TextTable.lines("", speed, results)
    return outcome
  }
}
