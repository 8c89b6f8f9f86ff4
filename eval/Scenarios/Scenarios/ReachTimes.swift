internal import GrapevineCommandLine

/// Collects, over several runs, the time that a change took to reach each node.
package struct ReachTimes: Sendable {
  /// Milliseconds until all nodes were reached, for each run that reached them all.
  package private(set) var completions: [Double] = []
  /// Milliseconds until half of the nodes were reached, for each run that got that far.
  private(set) var halfwayTimes: [Double] = []
  /// Milliseconds until each individual node was reached, across all runs.
  package private(set) var nodeTimes: [Double] = []
  /// The number of nodes that should have been reached, summed over all runs.
  package private(set) var total = 0
  package private(set) var runCount = 0

  /// Adds the times of one run, where nil stands for a node that was never reached.
  mutating func add(_ times: [Duration?]) {
    let reached = times.compactMap { $0?.milliseconds }.sorted()
    runCount += 1
    total += times.count
    nodeTimes += reached
    let half = (times.count + 1) / 2
    if reached.count >= half, half > 0 { halfwayTimes.append(reached[half - 1]) }
    if let last = times.completion { completions.append(last) }
  }

  /// The fraction of runs in which all nodes were reached.
  var convergedShare: Double { runCount == 0 ? 0 : Double(completions.count) / Double(runCount) }

  var convergenceLine: String { "runs that converged: \(completions.count) of \(runCount)" }

  /// Returns the standard table and plot, labeled with a `condition` such as "have the update".
  func lines(until condition: String) -> [String] {
    let rows = [
      ("until half the nodes \(condition)", Percentiles(halfwayTimes)),
      ("until all nodes do", Percentiles(completions)),
    ]
    return lines(rows, shareOf: "nodes that \(condition)")
  }

  /// Returns a table of times, followed by a plot of the fraction of nodes reached over time.
  func lines(_ rows: [(String, Percentiles?)], shareOf subject: String) -> [String] {
    TextTable.times(rows) + ["", "share of \(subject), over all runs:"]
      + SharePlot.lines(nodeTimes, of: total) + ["", convergenceLine]
  }
}

// The times of one run, with nil for a node that was never reached.
extension [Duration?] {
  var missingCount: Int { count { $0 == nil } }

  /// Milliseconds until the first node was reached.
  package var earliest: Double? { compactMap { $0?.milliseconds }.min() }

  /// Milliseconds until all nodes were reached; nil if some never were.
  package var completion: Double? { contains(nil) ? nil : compactMap { $0?.milliseconds }.max() }
}
