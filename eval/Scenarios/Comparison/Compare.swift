internal import GrapevineCommandLine

/// Measures each configuration of a ``ComparisonSet``, and prints the results in one table.
enum Compare {
  static func run(_ measurement: Measurement) throws -> Outcome {
    let options = measurement.options
    return outcome(try options.comparison.trials(options).map { try $0.measured(in: measurement) })
  }

  static func outcome(_ trials: [Trial]) -> Outcome {
    var outcome = Outcome()
    outcome.lines = TextTable.lines(Trial.table("", trials)) + [""]
    outcome.lines += TextLayout.wrapped(
      "ms: from an update until all nodes have it. bytes/s, packets/s: sent by an idle node, with "
        + "28 bytes of headers per packet. crash: until all others report a killed node as down."
    )
    outcome.add(["configurations": trials])
    outcome.failures = trials.flatMap(\.failures)
    return outcome
  }
}
