import GrapevineCore
import GrapevineHashing

/// A random run of one owner and its replicas over a network that loses, duplicates, delays and
/// reorders messages.
///
/// Node 0 is the owner. All messages use the real wire format. The same seed and step count always
/// give the same history.
struct History {
  let seed: UInt64
  var owner = OwnerModel()
  var nodes: [MemberRecord]
  var watches: [ReplicaWatch]
  var coverage = HistoryCoverage()
  /// An optional log of the steps, for diagnosing a failure.
  let transcript: Transcript?

  var random: Xoshiro256
  var messages: [Message] = []
  var streams: [Stream] = []
  /// Pairs of nodes that can't reach each other, by `from * nodes + to`.
  var isCut: [Bool]
  /// The number of keys that the owner uses; with fewer keys, each is written more often.
  let keyCount: Int
  /// The relative frequency of each kind of step.
  private let weights: [UInt64]
  /// Limits set to the owner's maximum, so that a replica that stores more fails the test.
  let limits: EntryLimits

  struct Message {
    enum Content {
      case request(Progress)
      case delta([UInt8])
    }

    var from: Int
    var to: Int
    var content: Content
  }

  /// An ordered transfer of a snapshot, or of entries too large for a packet.
  struct Stream {
    var from: Int
    var to: Int
    var owed: PendingSection
    var snapshot: SnapshotWriter?
    var pieces: [[UInt8]] = []
    var isWritten = false
    var staged: StagedSnapshot?
  }

  enum Step: Int, CaseIterable {
    case set, delete, batch, compact, request, deliver, double, lose, stream, breakStream, cut, heal
    case restart

    /// The typical weight; zero for steps such as faults, which some histories omit.
    var usualWeight: UInt64 {
      switch self {
      case .set: 5
      case .delete: 4
      case .compact: 2
      case .request: 8
      case .deliver: 12
      case .stream: 6
      case .batch, .double, .lose, .breakStream, .cut, .heal, .restart: 0
      }
    }
  }

  init(seed: UInt64, transcript: Transcript? = nil) {
    self.seed = seed
    random = Xoshiro256(seed: seed)
    let count = 3 + random.index(2)
    let id = MemberID(name: "owner", generation: 1)
    let hash = SipHash(key0: seed, key1: 1)
    let record = MemberRecord(
      id: id,
      endpoint: Endpoint(ipv4: 0x7F00_0001, port: 7_000),
      status: MemberStatus(),
      departedAt: PastInstant(.zero),
      state: VersionedState(hash: hash)
    )
    nodes = Array(repeating: record, count: count)
    watches = Array(repeating: ReplicaWatch(), count: count)
    isCut = Array(repeating: false, count: count * count)
    self.transcript = transcript
    keyCount = 2 + random.index(OwnerModel.keys.count - 1)
    limits = EntryLimits(entryCount: keyCount, keySize: 1_024, valueSize: 1_048_576)
    var draws: [UInt64] = []
    for step in Step.allCases {
      let usual = step.usualWeight
      draws.append(usual > 0 ? 1 + random.below(2 * usual) : random.below(3))
    }
    weights = draws
  }
}

// MARK: Running

extension History {
  /// Runs `count` random steps, then stops all faults and waits for convergence.
  mutating func run(stepCount count: Int) throws {
    for _ in 0..<count { try step() }
    try settle()
  }

  mutating func step() throws {
    var draw = random.below(weights.reduce(0, +))
    let index = weights.firstIndex { weight in
      defer { draw = draw < weight ? 0 : draw - weight }
      return draw < weight
    }
    guard let index, let step = Step(rawValue: index) else { return }
    switch step {
    case .set: try change { $0.set(&$1) }
    case .delete: try change { $0.delete(&$1) }
    case .batch: for _ in 0...random.index(6) { try change { $0.set(&$1) } }
    case .compact: try compact()
    case .request: request()
    case .deliver: try deliver(keeping: false)
    case .double: try deliver(keeping: true)
    case .lose: if !messages.isEmpty { _ = messages.remove(at: random.index(messages.count)) }
    case .stream: try moveStream()
    case .breakStream: if !streams.isEmpty { _ = streams.remove(at: random.index(streams.count)) }
    case .cut: isCut[random.index(isCut.count)] = true
    case .heal: isCut = isCut.map { _ in false }
    case .restart: restart()
    }
  }
}

// MARK: Settling

extension History {
  /// Stops all faults, then has each replica poll one neighbor closer to the owner until all are
  /// equal.
  mutating func settle() throws {
    transcript?.record("faults stop")
    isCut = isCut.map { _ in false }
    while !messages.isEmpty { try deliver(keeping: false) }
    let parents = nodes.indices.map { $0 == 0 ? 0 : random.index($0) }
    for round in 0..<20 {
      let isEqual = nodes.allSatisfy { $0.contribution == nodes[0].contribution }
      if isEqual { return try checkEqual(after: round) }
      for node in nodes.indices.dropFirst() {
        messages.append(
          Message(from: node, to: parents[node], content: .request(nodes[node].state.progress))
        )
      }
      var deliveries = 0
      while !messages.isEmpty || !streams.isEmpty, deliveries < 2_000 {
        deliveries += 1
        try deliver(keeping: false)
        try moveStream()
      }
    }
    throw HistoryFailure(
      description: "not equal after 20 rounds: \(nodes.map(\.state.progress)), parents \(parents)"
    )
  }

  mutating func checkEqual(after round: Int) throws {
    coverage.roundsToSettle = round
    let expected = ReplicaWatch.content(of: nodes[0].state).map { $0?.entry }
    for node in nodes.dropFirst() {
      guard ReplicaWatch.content(of: node.state).map({ $0?.entry }) == expected else {
        throw HistoryFailure(description: "equal fingerprints, but not equal content")
      }
    }
  }
}

/// A readable log of a history's steps.
final class Transcript {
  private(set) var lines: [String] = []

  func record(_ line: String) {
    lines.append(line)
  }
}
