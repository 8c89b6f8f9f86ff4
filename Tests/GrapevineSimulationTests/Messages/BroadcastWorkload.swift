import GrapevineCore
import GrapevineSimulation
import GrapevineTrials

/// Random members broadcast small messages at a steady rate.
struct BroadcastWorkload {
  var memberCount = 25
  var conditions = NetworkConditions()
  var perSecond = 50
  var count = 1_000
  var seed: UInt64 = 1

  /// Returns all packets per broadcast, and the sorted times until every member had a broadcast.
  func run() throws -> (packets: Double, delays: [Duration]) {
    let simulation = Simulation(seed: seed, conditions: conditions, checking: .limits)
    for node in 0..<memberCount {
      simulation.add(name: "node-\(node)")
      if node > 0 { simulation.join(node, to: 0) }
    }
    try simulation.run(for: .seconds(30))
    var sent: [(at: Instant, deliveries: Int)] = []
    var delays: [Duration] = []
    simulation.eventHandler = { [unowned simulation, memberCount] in
      guard case .message(.broadcast(let message)) = $0.event,
        let index = Int(String(decoding: message.payload, as: UTF8.self))
      else { return }
      sent[index].deliveries += 1
      guard sent[index].deliveries == memberCount else { return }
      delays.append(Duration(simulation.now.since(sent[index].at)))
    }
    let before = simulation.sum(\.packetsOut)
    var random = Xoshiro256(seed: seed)
    for index in 0..<count {
      sent.append((simulation.now, 0))
      try simulation.mutate(random.index(memberCount)) {
        try $0.broadcast(Array("\(index)".utf8), on: "t", now: $1)
      }
      try simulation.run(for: .seconds(1) / perSecond)
    }
    try simulation.run(for: .seconds(2))
    return (Double(simulation.sum(\.packetsOut) - before) / Double(count), delays.sorted())
  }
}
