internal import GrapevineCommandLine

/// Derives the ``Workload`` of `load`, `propagate` and `detect` from the options.
extension Options {
  var writerCount: Int { writers ?? nodes }

  /// The size of the workload's values; in `propagate`, `--value-size` is for the timed update.
  var workloadValueSize: Int { scenario == .propagate ? Workload.defaultValueSize : valueSize }

  /// A description of the workload for the heading, or nil if there are no writers.
  var workloadText: String? {
    guard writerCount > 0 else { return nil }
    let subject = writerCount == 1 ? "1 writer with" : "\(writerCount) writers, each with"
    let keys = keyCount == 1 ? "1 key" : "\(keyCount) keys"
    return
      "\(subject) \(rate) writes/s to \(keys), values of \(NumberText.bytes(workloadValueSize))"
  }

  /// The JSON fields that describe the workload and the links.
  var workloadFigures: JSON {
    [
      "writers": writerCount, "writes_per_writer_per_s": rate, "keys_per_writer": keyCount,
      "value_bytes": workloadValueSize, "link_bits_per_s": linkSpeed?.bitsPerSecond,
    ]
  }

  /// Validates the workload's options against each other; `given` has the names of those given.
  func validateWorkload(_ given: [String]) throws {
    guard writerCount <= nodes else {
      throw UsageError("--writers is \(writerCount): it must be at most the \(nodes) nodes")
    }
    let dependent = ["--rate", "--keys"] + (scenario == .detect ? ["--value-size"] : [])
    if writerCount == 0, let name = given.first(where: dependent.contains) {
      throw UsageError("\(name) describes the background writes: add --writers")
    }
    guard valueSize > 0 else {
      throw UsageError("--value-size is 0: for \(scenario.rawValue) it must be at least 1")
    }
    guard writerCount * rate <= 1_000_000 else {
      throw UsageError("--writers × --rate is \(writerCount * rate): it must be at most 1000000")
    }
    let total = writerCount * keyCount * workloadValueSize
    guard total <= Options.stateSizeLimit else {
      throw UsageError(
        "--writers × --keys × --value-size is \(total) bytes: it must be at most "
          + "\(Options.stateSizeLimit)"
      )
    }
  }
}
