import GrapevineCore
import GrapevineSimulation

// Injects the faults of a surveyed cluster.
extension SurveyTrial {
  func beginFaults() {
    breakLinks()
    let length = seconds + (cluster.badDay == nil ? 0 : Self.warmUpSeconds)
    for (node, fault) in zip(cluster.healthyCount..., cluster.faults) {
      for second in 0..<length
      where fault == .weak(.throttled) || fault == .weak(.paused) && second == 2 {
        let start = simulation.now + .seconds(second)
        simulation.schedule(at: start) { $0.pause(node) }
        simulation.schedule(at: start + cluster.pause) { $0.resume(node) }
      }
    }
    guard cluster.badDay?.hasRollout == true else { return }
    for second in 0..<length - 3 {
      simulation.schedule(at: simulation.now + .seconds(second)) { [self] _ in rollOut() }
    }
  }

  /// On a bad day, lets the first and the last member write a large value, and then a small one.
  ///
  /// - Returns: The time until every member that lists a writer as live had its small value.
  func writeLargeValues() throws(Violation) -> Duration? {
    guard let size = cluster.badDay?.largeSize else { return nil }
    let (writers, start) = ([0, cluster.size - 1], simulation.now)
    let large = Change.set(key: "large", value: Array(repeating: 1, count: size))
    let versions = writers.map { try? simulation.update($0, [large, .set("small", to: "")]) }
    func isCurrent(_ node: Int) -> Bool {
      zip(writers, versions).allSatisfy { writer, version in
        let key = simulation.read(writer) { engine, _ in engine.ownKey }
        return simulation.read(node) { engine, _ in
          engine.version(of: "\(writer)") == version
            || writer >= cluster.healthyCount && engine.status(of: key)?.state != .alive
        }
      }
    }
    while !(0..<cluster.size).allSatisfy(isCurrent) {
      guard simulation.now < start + .seconds(60) else { return nil }
      try simulation.run(for: .milliseconds(100))
    }
    return Duration(simulation.now.since(start))
  }

  private func rollOut() {
    let node = addNode()
    simulation.healAll()
    breakLinks()
    simulation.join(node, to: 0)
    simulation.schedule(at: simulation.now + .seconds(2)) { $0.leave(node) }
    simulation.schedule(at: simulation.now + .seconds(3)) { $0.crash(node, .process) }
  }

  private func breakLinks() {
    let nodes = simulation.nodeIndices
    if cluster.badDay?.hasBrokenLink == true {
      simulation.partition(nodes.filter { $0 % 3 == 1 }, from: nodes.filter { $0 % 3 == 2 })
    }
    if let hubCount = cluster.badDay?.hubCount, hubCount > 0 {
      for node in nodes.dropFirst(hubCount + 1) {
        simulation.partition([node], from: Array(hubCount..<node))
      }
    }
    for (node, fault) in zip(cluster.healthyCount..., cluster.faults) {
      switch fault {
      case .blocked(let path): path.apply(to: node, in: simulation)
      case .weak(.far):
        let rule = LinkRule(latency: latency(upTo: cluster.trip + .milliseconds(150)))
        simulation.setLinks(of: node, rule)
      case .weak(.lossy): simulation.setLinks(of: node, LinkRule(loss: .percent(20)))
      case .weak(.halfCutOff):
        simulation.partition([node], from: Array(stride(from: 0, to: cluster.healthyCount, by: 2)))
      case .weak(.throttled), .weak(.paused): break
      }
    }
  }
}
