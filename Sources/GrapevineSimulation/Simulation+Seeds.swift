import GrapevineCore

// Does for the engine's joining what the library does on a real network.
extension Simulation {
  /// Gives a node its seeds, as the library's `seedAddresses` does.
  package func start(_ node: Int, seeds: [String], joinsAtStart: Bool = false) {
    mutate(node) {
      $0.start(seeds: SeedSettings(addresses: seeds), joinsAtStart: joinsAtStart, now: $1)
    }
  }

  /// Answers a look-up from ``nameService``; the other actions are only logged.
  func perform(_ action: JoinAction, at node: Int) {
    guard case .lookUp(let host, let port) = action else { return }
    func answer(_ simulation: Simulation) {
      guard simulation.state(of: node) != .paused else {
        return simulation.schedule(at: simulation.now + Duration.milliseconds(100), answer)
      }
      guard simulation.state(of: node) == .running else { return }
      let found = simulation.nameService?(host, node) ?? []
      let result: LookUpAnswer = found.isEmpty ? .failed(reason: "unknown host") : .found(found)
      simulation.mutate(node) { $0.didLookUp(.host(host, port: port), result, now: $1) }
    }
    schedule(at: now + Duration.milliseconds(1), answer)
  }
}
