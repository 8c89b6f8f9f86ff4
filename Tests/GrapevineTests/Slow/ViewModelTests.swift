import TestSupport
import Grapevine
import GrapevineTesting
import GrapevineTransport
import TestNodes
import Testing

/// Compares the views of real nodes with a model of the members' keys, under random events.
@Suite(.inTurn, .timeLimit(.minutes(5))) struct ViewModelTests {
  /// The keys and values of each member that is live and not leaving.
  private typealias Model = [String: [String: Int]]

  private static let prefix = ClusterKey<Int>("k/")

  // Eight clusters at once would starve the suites that run beside this one.
  @Test(.serialized, arguments: 1...8 as ClosedRange<UInt64>)
  func `The last snapshot of every view matches the members' current keys`(seed: UInt64)
    async throws
  {
    let latest = Locked<[String: [String]]>([:])
    try await withTestCluster(size: 3, configure: { $0.gossip.tombstoneAge = .seconds(1) }) {
      cluster in
      for pause in [0, 30] {
        for isPrefix in [true, false] {
          cluster.run { node in
            let view =
              isPrefix ? node.view(withPrefix: Self.prefix) : node.view(of: Self.prefix["0"])
            // Rebuild the contents from the changes alone, so that the changes are checked too.
            var (earlier, lines) = (LiveView<Int>.Snapshot(), Set<String>())
            for await snapshot in view {
              let changes = snapshot.changes(since: exchange(&earlier, with: snapshot))
              lines.subtract(changes.removed.map(\.description))
              lines.formUnion(changes.added.map(\.description))
              #expect(lines.sorted() == snapshot.map(\.description).sorted())
              latest.withLock { $0["\(node.id) \(pause) \(isPrefix)"] = lines.sorted() }
              try await Task.sleep(for: .milliseconds(pause))
            }
          }
        }
      }
      var random = SeededRandom(seed: seed)
      var model = Model(uniqueKeysWithValues: cluster.nodes.map { ($0.name, [:]) })
      for _ in 0..<6 {
        for _ in 0..<40 { try await act(in: cluster, &model, &random) }
        cluster.heal()
        for node in cluster.nodes {
          for (pause, isPrefix) in [(0, true), (0, false), (30, true), (30, false)] {
            let (name, expected) = ("\(node.id) \(pause) \(isPrefix)", lines(of: model, isPrefix))
            try await cluster.until(latest.withLock { $0[name] }, timeout: testTimeout) {
              $0 == expected
            }
          }
        }
      }
    }
  }

  private func act(in cluster: TestCluster, _ model: inout Model, _ random: inout SeededRandom)
    async throws
  {
    let nodes = cluster.nodes
    let node = nodes[random.below(nodes.count)]
    let (name, key) = (node.name, "\(random.below(4))")
    switch random.below(24) {
    case 0 where nodes.count < 6, 1 where nodes.count < 6:
      cluster.heal()
      model[try await cluster.add().id.name] = [:]
    case 2 where nodes.count > 2:
      cluster.crash(node)
      model[name] = nil
      guard random.below(2) == 0 else { break }
      cluster.heal()
      model[try await cluster.add(named: name).id.name] = [:]
    case 3 where nodes.count > 2:
      // The leave can fail, because it isn't acknowledged across a partition.
      _ = try? await node.leave()
      model[name] = nil
    case 4:
      try node.announceLeaving()
      model[name] = nil
    case 5: cluster.cut([node])
    case 6: try await Task.sleep(for: .milliseconds(random.below(200)))
    case 7...10:
      try node.delete(Self.prefix[key])
      model[name]?[key] = nil
    case 11:
      try node.set("k/" + key, "not a number")
      model[name]?[key] = nil
    default:
      let value = random.below(1_000)
      try node.set(Self.prefix[key], value)
      model[name]?[key] = value
    }
  }

  private func lines(of model: Model, _ isPrefix: Bool) -> [String] {
    model.flatMap { name, values in
      values.filter { isPrefix || $0.key == "0" }.map {
        "\(isPrefix ? "" : "k/")\($0)=\($1) at \(name)"
      }
    }.sorted()
  }
}
