internal import GrapevineCommandLine
internal import GrapevineCore

/// A new node joins until all nodes know it.
final class Discover: Experiment {
  override func measure() throws {
    try startSteady()
    try eachRun { run in
      try pauseRandomly()
      let name = "newcomer-\(run)"
      let newcomer = try cluster.start(name)
      let begin = cluster.now
      cluster.join([newcomer], through: pick(nodes))
      let reached = try wait(for: nodes, since: begin, "nodes know \(name)") {
        cluster.version(of: name, at: $0) != nil
      }
      note(reached, "know \(name)")
      // Each run is to have a cluster of the same size.
      try dismiss(newcomer)
    }
    outcome.lines = times.lines(until: "know the new one") + notes
    outcome.add(["discovery_ms": Percentiles(times.completions)])
  }
}
