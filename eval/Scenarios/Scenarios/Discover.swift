internal import GrapevineCommandLine
internal import GrapevineCore

/// Measures how long a cluster takes to learn of a new member.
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
      // Keep the cluster the same size for every run.
      try dismiss(newcomer)
    }
    outcome.lines = times.lines(until: "know the new one") + notes
    outcome.add(["discovery_ms": Percentiles(times.completions)])
  }
}
