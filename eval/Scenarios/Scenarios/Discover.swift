internal import GrapevineCommandLine
internal import GrapevineCore

/// Measures how long a cluster takes to learn of a new member.
final class Discover: Experiment {
  override func measure() throws {
    try startAndSettle()
    try forEachRun { run in
      try sleepRandomly()
      let name = "newcomer-\(run)"
      let newNode = try cluster.start(name)
      let begin = cluster.now
      cluster.join([newNode], through: pick(nodes))
      let reached = try wait(for: nodes, since: begin, "nodes know \(name)") {
        cluster.version(of: name, at: $0) != nil
      }
      recordRun(reached, "know \(name)")
      // Keep the cluster the same size for every run.
      try leaveAndStop(newNode)
    }
    outcome.lines = times.lines(until: "know the new one") + problemLines
    outcome.add(["discovery_ms": Percentiles(times.completions)])
  }
}
