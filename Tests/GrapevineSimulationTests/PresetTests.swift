import TestSupport
import GrapevineCore
import GrapevineSimulation
import Testing

/// Checks each preset against its recorded figures, in virtual time.
@Suite(.computing) struct PresetTests {
  private struct Figures {
    var idleBytes = 0.0
    var crashSeconds = 0.0
    /// The longest isolation of one node in which no member is declared down.
    ///
    /// It is measured in steps of half an interval.
    var outageSeconds = 0.0
    var broadcastSeconds = 0.0
  }

  @Test func `lan is the default preset`() {
    #expect(GossipConfiguration.lan == GossipConfiguration())
  }

  @Test(
    .slow,
    arguments: [
      ("local", 1, [612, 0.46, 0.4, 0.027]), ("lan", 1, [120, 2.2, 2.25, 0.027]),
      ("lan", 100, [120, 2.8, 2.5, 1.5]), ("wan", 100, [60, 8.5, 7, 1.55]),
    ]
  )
  func `A preset matches its recorded figures within 20 percent`(
    name: String,
    latency: Int,
    told: [Double]
  ) throws {
    let preset = try #require(["local": GossipConfiguration.local, "lan": .lan, "wan": .wan][name])
    let figures = try measure(preset, latency: .milliseconds(latency))
    let found = [
      figures.idleBytes, figures.crashSeconds, figures.outageSeconds, figures.broadcastSeconds,
    ]
    #expect(zip(found, told).allSatisfy { abs($0 - $1) <= $1 / 5 }, "\(name) \(latency): \(found)")
  }

  private func measure(_ preset: GossipConfiguration, latency: Duration) throws -> Figures {
    func settled() throws -> MessageCluster {
      let cluster = try MessageCluster(6) { $0 = preset }
      cluster.simulation.conditions.latency = .fixed(latency)
      try cluster.run(for: preset.interval * 30)
      return cluster
    }
    let cluster = try settled()
    let simulation = cluster.simulation
    func seconds(until isDone: (Int) -> Bool) throws -> Double {
      let start = simulation.now
      try cluster.run(atMost: .seconds(60)) { simulation.liveNodes.allSatisfy(isDone) }
      return Double(simulation.now.since(start).nanoseconds) / 1e9
    }
    var bytes: Int { simulation.sum { $0.packetBytesOut + Traffic.headerSize * $0.packetsOut } }
    var figures = Figures()
    let (before, time) = (bytes, preset.interval * 32)
    try cluster.run(for: time)
    figures.idleBytes = Double(bytes - before) / 6 / (time / .seconds(1))
    try cluster.broadcast([MessageCluster.text(size: 500_000)])
    figures.broadcastSeconds = try seconds { !cluster[$0].isEmpty }
    simulation.crash(5)
    figures.crashSeconds = try seconds { simulation.engine(at: $0).liveMemberCount == 5 }
    for step in 4...30 {
      let (other, length) = (try settled().simulation, preset.interval * step / 2)
      other.eventHandler = nil
      other.isolate([5])
      try other.run(for: length)
      other.healAll()
      try other.run(for: preset.interval * 10)
      guard other.sum(\.verdictsOut) == 0 else { break }
      figures.outageSeconds = length / .seconds(1)
    }
    return figures
  }
}
