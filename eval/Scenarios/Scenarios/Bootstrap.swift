internal import GrapevineCommandLine

/// Measures how long nodes that join one seed simultaneously take to discover each other.
final class Bootstrap: Experiment {
  override func measure() throws {
    var streams: [Double] = []
    try forEachRun { _ in
      try start(options.nodes)
      recordRun(try bootstrap(), "know all others", Measurement.listSuffix(cluster.problems))
      streams.append(cluster.traffic(of: nodes).streams)
      stopCluster()
    }
    outcome.lines = times.lines(until: "know all others")
    addLine("streams opened per run: median \(Percentiles(streams)?.p50.fixed(0) ?? "-")")
    outcome.add(["bootstrap_ms": Percentiles(times.completions)])
  }
}
