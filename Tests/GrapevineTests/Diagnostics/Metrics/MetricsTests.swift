import TestNodes
import TestSupport
import Grapevine
import GrapevineEncryption
import Testing

/// Tests a node's metrics and their Prometheus output.
@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct MetricsTests {
  /// A sample line of the Prometheus text format.
  private struct Sample {
    var name: Substring
    var labels: Substring
    var value: Double

    init?(_ line: Substring) {
      guard let space = line.lastIndex(of: " "), let value = Double(line[space...].dropFirst())
      else { return nil }
      let brace = line.firstIndex(of: "{") ?? space
      name = line[..<brace]
      labels = line[brace..<space]
      self.value = value
    }
  }

  private func samples(_ text: String) throws -> [Sample] {
    var samples: [Sample] = []
    var families: Set<Substring> = []
    var current: Substring = ""
    for line in text.split(separator: "\n") {
      if line.hasPrefix("# HELP ") {
        current = line.dropFirst(7).prefix { $0 != " " }
        #expect(families.insert(current).inserted, "\(current) comes twice")
        #expect(line.last == ".", "\(line)")
      } else if line.hasPrefix("# TYPE ") {
        let isCounter = line.hasSuffix(" counter")
        #expect(line.dropFirst(7).hasPrefix(current), "\(line)")
        #expect(isCounter == current.hasSuffix("_total"), "\(line)")
      } else {
        let sample = try #require(Sample(line), "\(line)")
        #expect(sample.name == current, "\(line)")
        samples.append(sample)
      }
    }
    #expect(families.count > 40)
    // In OpenMetrics, a counter's family name omits the `_total` suffix.
    #expect(families.allSatisfy { !families.contains("\($0)_total") })
    return samples
  }

  /// The family that a busy machine adds, because its nodes report their stalls.
  private let problems: String = "grapevine_problems"

  private func withoutProblems(_ text: String) -> String {
    text.split(separator: "\n").filter { !$0.contains(problems) }.map { $0 + "\n" }.joined()
  }

  @Test func `the Prometheus text agrees with the node's state and counters`() async throws {
    let nodes = try await makeCluster("a", "b", "c")
    try nodes[1].set("key", "value")
    try await eventually("a has it") { nodes[0].text(of: "key", member: "b") == "value" }
    try await nodes[0].changeShardState(to: .participant, timeout: testTimeout)
    // A stall can get a member suspected, so the test takes a snapshot from a settled cluster.
    var metrics = nodes[0].metrics
    try await eventually("a observes another, and agrees with b") {
      metrics = nodes[0].metrics
      return metrics.peers.contains { $0.phi ?? 128 < 128 } && metrics.members.live == 3
        && metrics.peers.allSatisfy { $0.silence != nil }
        && metrics.fingerprint == nodes[1].metrics.fingerprint
    }
    #expect(metrics.packetsOut > 0 && metrics.packetsOut == metrics.counters.packetsOut)
    #expect(metrics.members.live == 3 && metrics.members.participants == 1)
    #expect(metrics.peers.map(\.id.name) == ["b", "c"] && metrics.state == .participant)

    let told = try samples(metrics.prometheusText())
    func value(_ name: String, _ labels: String) -> Double? {
      told.first { $0.name == name && $0.labels == labels }?.value
    }
    #expect(value("grapevine_members", "{state=\"live\"}") == 3)
    #expect(value("grapevine_participants", "") == 1)
    #expect(
      value("grapevine_packets_total", "{direction=\"out\"}") == Double(metrics.packetsOut)
    )
    #expect(value("grapevine_peer_version", "{peer=\"b\"}") == 1)
    #expect(value("grapevine_drops_total", "{reason=\"key_collision\"}") == 0)
    #expect(value("grapevine_drops_total", "{reason=\"not_utf8\"}") == 0)
    #expect(told.count { $0.name == "grapevine_peer_silence_seconds" } == 2)
    #expect(told.contains { $0.name == "grapevine_peer_phi" && $0.value < 128 })
  }

  @Test func `the metric families list each sample of the Prometheus text once`() async throws {
    let nodes = try await makeCluster("a", "b")
    let metrics = nodes[0].metrics
    let families = metrics.families
    let listed = families.flatMap { family in
      family.samples.map { sample in
        let labels = sample.labels.map { "\($0.name)=\"\($0.value)\"" }.joined(separator: ",")
        return "\(family.name) \(labels) \(sample.value)"
      }
    }
    let told = try samples(metrics.prometheusText()).map { sample in
      "\(sample.name) \(sample.labels.dropFirst().dropLast()) \(sample.value)"
    }
    #expect(listed == told && Set(listed).count == listed.count)
    for family in families where family.kind == .counter {
      #expect(family.samples.allSatisfy { $0.value >= 0 && $0.value == $0.value.rounded() })
    }
    let bytes = families.first { $0.name == "grapevine_packet_bytes_total" }
    #expect(bytes?.samples.map(\.labels).map { $0.map(\.value) } == [["in"], ["out"]])
    #expect(
      bytes?.samples.map(\.value)
        == [metrics.packetBytesIn, metrics.packetBytesOut].map(Double.init)
    )
  }

  @Test func `whole numbers are printed without a decimal point`() throws {
    let text = try makeNode("a").metrics.prometheusText()
    #expect(text.contains("grapevine_node_info{") && text.contains("} 1\n"))
    #expect(!text.contains(".0\n"))
  }

  @Test func `label values are escaped and label names are sanitized`() throws {
    let node = try makeNode("a\"\\\nb")
    defer { node.close() }
    let text = node.metrics.prometheusText(labels: ["cluster": "eu\"1", "9 lives": "é"])
    let told = try samples(text)
    #expect(told.allSatisfy { $0.labels.hasPrefix("{cluster=\"eu\\\"1\",_9_lives=\"é\"") })
    #expect(text.contains("node=\"a\\\"\\\\\\nb\""))
  }

  @Test func `a custom label that clashes with a built-in one is renamed, not duplicated`() throws {
    let node = try makeNode("a")
    defer { node.close() }
    let text = node.metrics.prometheusText(
      labels: ["node": "host-7", "exported.state": "x", "state": "y", "zone": "1", "zone": "2"]
    )
    let constant = "{exported_node=\"host-7\",exported_state=\"y\",zone=\"2\""
    #expect(try samples(text).allSatisfy { $0.labels.hasPrefix(constant) })
    #expect(text.contains("\(constant),node=\"a\","))
  }

  @Test func `custom labels have the same names with and without peers`() async throws {
    let labels: KeyValuePairs = ["peer": "x", "on": "y", "__name__": "z", "zone": "1"]
    let constant = "{exported_peer=\"x\",exported_on=\"y\",exported___name__=\"z\",zone=\"1\""
    let nodes = try await makeCluster("a", "b")
    for node in try [makeNode("alone"), nodes[0]] {
      let told = try samples(node.metrics.prometheusText(labels: labels))
      #expect(told.allSatisfy { $0.labels.hasPrefix(constant) })
    }
  }

  @Test func `the reserved label names are exactly those that the metrics use`() async throws {
    let ring = try TestKeyring(.random())
    let nodes = try await makeCluster("a", "b") { $0.sealer = ring }
    let metrics = try await nodes[0].withLocks(prefix: "jobs", majorityOf: 3) { _ in
      nodes[0].metrics
    }
    let families = metrics.families.filter { $0.name != problems }
    let labels = families.flatMap(\.samples).flatMap(\.labels)
    #expect(Set(labels.map(\.name)) == Set(LabelName.allCases.map(\.rawValue)))
  }

  @Test func `only nodes with encryption keys export encryption metrics`() async throws {
    let ring = try TestKeyring(.random())
    let nodes = try await makeCluster("a", "b") { $0.sealer = ring }
    let seed = "\(nodes[0].address)"
    let plain = try makeNode("c") { $0.seeds = { [seed] } }
    try await eventually("a refuses c") {
      let counts = try #require(nodes[0].sealingMetrics)
      return counts.refusedPackets[.plain] > 0 && counts.packetsSealed > 0
    }
    let metrics = nodes[0].metrics
    let sealing = try #require(metrics.sealing)
    let told = try samples(metrics.prometheusText())
    func value(_ name: String, _ labels: String) -> Double? {
      told.first { $0.name == name && $0.labels == labels }?.value
    }
    let sealed = value("grapevine_sealed_packets_total", "{direction=\"out\"}")
    #expect(sealed == Double(sealing.packetsSealed) && sealing.packetsSealed > 0)
    let refused = value("grapevine_seal_refusals_total", "{on=\"packet\",reason=\"plain\"}")
    #expect(refused == Double(sealing.refusedPackets[.plain]))
    #expect(value("grapevine_seal_refusals_total", "{on=\"stream\",reason=\"bad_tag\"}") == 0)
    #expect(plain.metrics.sealing == nil)
    #expect(!plain.metrics.prometheusText().contains("seal_"))
  }

  @Test func `per-peer metrics can be omitted`() async throws {
    let metrics = try await makeCluster("a", "b")[0].metrics
    let families = metrics.withoutPeers.families
    #expect(!families.contains { $0.samples.contains { $0.labels.contains { $0.name == "peer" } } })
    #expect(
      families
        == metrics.families.filter { family in
          !family.name.hasPrefix("grapevine_peer_") || family.name == "grapevine_peer_observers"
        }
    )
  }

  /// Checks the figures in ``NodeMetrics/withoutPeers``.
  @Test func `1,000 members produce about 8,100 samples, or 134 without peers`() async throws {
    let nodes = try await makeCluster("web-1", "web-2", "web-3", "web-4", "web-5", "web-6")
    // A node observes about three others, and hears of the rest now and then. The rings are random,
    // so one node may observe all five, or none.
    var found: (metrics: NodeMetrics, near: PeerReport, far: PeerReport)?
    try await eventually("a node knows both kinds") {
      for metrics in nodes.map(\.metrics) where found == nil {
        guard let near = metrics.peers.first(where: { $0.phi != nil }),
          let far = metrics.peers.first(where: { $0.phi == nil && $0.silence != nil })
        else { continue }
        found = (metrics, near, far)
      }
      return found != nil
    }
    let (reported, near, far) = try #require(found)
    var metrics = reported
    metrics.peers = (2...1_000).map { ($0 > 4 ? far : near).renamed("web-\($0)") }
    let all = withoutProblems(metrics.prometheusText())
    let few = withoutProblems(metrics.withoutPeers.prometheusText())
    let counts = try [all, few].map { try samples($0).count }
    // Each member that has answered a ping adds one more sample.
    #expect((8_100...9_134).contains(counts[0]) && counts[1] == 134, "\(counts)")
    let sizes = [all, few].map(\.utf8.count)
    #expect((370_000...460_000).contains(sizes[0]), "\(sizes)")
    #expect((12_500...13_500).contains(sizes[1]), "\(sizes)")
  }

  @Test func `the metrics of several nodes combine into one page`() async throws {
    let metrics = try await makeCluster("a", "b", "c").map(\.metrics)
    let page = NodeMetrics.prometheusText(of: metrics, labels: ["node": "host-7"])
    let told = try samples(page)
    #expect(Set(told.map { "\($0.name)\($0.labels)" }).count == told.count)
    for node in metrics {
      let labels = "{exported_node=\"host-7\",node=\"\(node.id.name)\""
      let values = told.filter { $0.labels.hasPrefix(labels) }.map(\.value)
      let own = try samples(node.prometheusText())
      #expect(values.sorted() == own.map(\.value).sorted())
    }
    #expect(told.count { $0.labels.contains("node=\"a\",generation=") } == 1)
    #expect(NodeMetrics.prometheusText(of: []).isEmpty)
  }

  @Test func `nodes with the same name are distinguished by their addresses`() throws {
    let nodes = try [makeNode("web"), makeNode("web"), makeNode("db")]
    let metrics = (nodes + [nodes[0]]).map(\.metrics)
    let told = try samples(NodeMetrics.prometheusText(of: metrics))
    let versions = told.filter { $0.name == "grapevine_state_version" }.map(\.labels)
    let names = ["web@\(nodes[1].address)", "db", "web@\(nodes[0].address)"]
    #expect(versions.map(String.init) == names.map { "{node=\"\($0)\"}" })
  }

  @Test(.slow)
  func `the combined page of three nodes passes promtool's check`() async throws {
    let nodes = try await makeCluster("a", "b", "c")
    let page = NodeMetrics.prometheusText(of: nodes.map(\.metrics))
    #expect(try Promtool.check(page) == "status 0\n")
    // Simply concatenating the pages fails the check.
    let joined = nodes.map { $0.metrics.prometheusText() }.joined()
    #expect(try Promtool.check(joined) != "status 0\n")
  }
}

extension PeerReport {
  /// Returns a copy of this report for a member with another name.
  fileprivate func renamed(_ name: String) -> PeerReport {
    var report: PeerReport = self
    report.id = MemberID(name: name, generation: id.generation)
    return report
  }
}
