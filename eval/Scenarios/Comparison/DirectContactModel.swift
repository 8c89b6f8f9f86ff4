internal import GrapevineCore

/// A round-based model of kite's failure detector, which uses phi accrual over random gossip.
///
/// The rules are those of piko, kite's descendant (`pkg/gossip`: `gossip.go`,
/// `failuredetector.go`):
///
/// - In each round, every node starts an exchange with one random peer that it considers live, and
///   with one peer that it considers down, if any. An exchange is one direct contact for both
///   sides. Only direct contact counts as a sign of life; reports from other nodes don't.
/// - For each peer, a node stores the last 50 gaps between contacts. When the node first learns
///   of the peer, it stores an artificial gap of 2 rounds.
/// - Phi is the time since the last contact divided by the mean gap. The peer is down while phi
///   exceeds 20, which is checked at the end of each round.
///
/// In this model, exchanges are instantaneous, no packets are lost, and all nodes know each other
/// from the start. The two nodes of a pair therefore have the same contact history, which is stored
/// once. Times are whole rounds and phi is compared in integer arithmetic, so a seed gives the same
/// result on every platform.
///
/// Piko also forgets a peer, including its gaps, after it has been down for a minute. The model
/// omits this.
struct DirectContactModel: Sendable {
  let nodes: Int
  /// The number of completed rounds.
  private(set) var round = 0

  private let threshold: Int
  private let window = 50
  private var random: Xoshiro256
  private var pairs: [Pair]
  /// The most recent gaps, as one ring buffer of `window` elements per pair.
  private var gaps: [Int32]
  /// For each node, a round before which none of its peers can be down.
  ///
  /// Until that round, `choosePeers` doesn't need to scan the node's peers.
  private var allLiveUntil: [Int]

  /// The contact history of two nodes.
  private struct Pair {
    var lastContact = 0
    var gapCount = 0
    var gapSum = 0
    /// The first round at whose end phi exceeds the threshold, unless a contact comes first.
    var downAt = 0
    /// The number of times that the two nodes made contact after considering each other down.
    var recoveries = 0
  }

  /// Creates a cluster whose nodes have just learned of each other.
  init(nodes: Int, threshold: Int = 20, seed: UInt64) {
    precondition(nodes >= 2 && threshold > 0, "there is no such cluster")
    self.nodes = nodes
    self.threshold = threshold
    random = Xoshiro256(seed: seed)
    let pairCount = nodes * (nodes - 1) / 2
    pairs = Array(repeating: Pair(), count: pairCount)
    gaps = Array(repeating: 0, count: pairCount * window)
    allLiveUntil = Array(repeating: .max, count: nodes)
    for second in 1..<nodes {
      for first in 0..<second { recordGap(DirectContactModel.firstGap, first, second) }
    }
  }

  private static let firstGap = 2
}

extension DirectContactModel {
  /// Advances the model by `rounds` rounds.
  mutating func run(rounds: Int) {
    var exchanges: [(Int, Int)] = []
    for _ in 0..<rounds {
      // Every node chooses peers from its view at the end of the previous round.
      for node in 0..<nodes { choosePeers(of: node, &exchanges) }
      round += 1
      for (node, peer) in exchanges { recordContact(node, peer) }
      exchanges.removeAll(keepingCapacity: true)
    }
  }

  private mutating func choosePeers(of node: Int, _ exchanges: inout [(Int, Int)]) {
    guard round >= allLiveUntil[node] else {
      let peer = random.index(nodes - 1)
      exchanges.append((node, peer < node ? peer : peer + 1))
      return
    }
    var live: [Int] = []
    var down: [Int] = []
    var next = Int.max
    for peer in 0..<nodes where peer != node {
      let downAt = pairs[index(node, peer)].downAt
      next = min(next, downAt)
      if downAt > round { live.append(peer) } else { down.append(peer) }
    }
    allLiveUntil[node] = next
    for peers in [live, down] where !peers.isEmpty {
      exchanges.append((node, peers[random.index(peers.count)]))
    }
  }

  private mutating func recordContact(_ first: Int, _ second: Int) {
    let pair = pairs[index(first, second)]
    if pair.downAt < round { pairs[index(first, second)].recoveries += 1 }
    pairs[index(first, second)].lastContact = round
    recordGap(round - pair.lastContact, first, second)
  }

  /// Replaces the pair's oldest gap, and recomputes when the two nodes will consider each other
  /// down.
  private mutating func recordGap(_ gap: Int, _ first: Int, _ second: Int) {
    let index = index(first, second)
    let slot = index * window + pairs[index].gapCount % window
    pairs[index].gapSum += gap - Int(gaps[slot])
    pairs[index].gapCount += 1
    gaps[slot] = Int32(gap)
    let count = min(pairs[index].gapCount, window)
    // A peer is down once elapsed / (sum / count) > threshold. Find the first such whole round.
    let downAt = pairs[index].lastContact + threshold * pairs[index].gapSum / count + 1
    pairs[index].downAt = downAt
    allLiveUntil[first] = min(allLiveUntil[first], downAt)
    allLiveUntil[second] = min(allLiveUntil[second], downAt)
  }

  private func index(_ first: Int, _ second: Int) -> Int {
    let larger = max(first, second)
    return larger * (larger - 1) / 2 + min(first, second)
  }
}

extension DirectContactModel {
  /// For each pair, the detection time in rounds if one of its nodes crashed now.
  ///
  /// Pairs that already consider each other down are omitted. Events after a crash can't change the
  /// contact history of the crashed node, so one cluster yields a sample for every possible crash.
  var detectionRounds: [Int] {
    pairs.compactMap { $0.downAt > round ? $0.downAt - round : nil }
  }

  /// The number of ordered pairs of nodes.
  var orderedPairs: Int { 2 * pairs.count }

  /// The number of ordered pairs that have had at least one false positive.
  var falseDownPairs: Int {
    2 * pairs.count { $0.recoveries > 0 || $0.downAt <= round }
  }

  /// The total number of false positives so far.
  ///
  /// No node crashes in the model, so every transition to down is a false positive.
  var falseDowns: Int {
    2 * pairs.reduce(0) { $0 + $1.recoveries + ($1.downAt <= round ? 1 : 0) }
  }
}
