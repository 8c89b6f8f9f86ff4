internal import EvalScenarios
internal import GrapevineCommandLine

/// Measures the systems one after the other, and prints one table.
enum Peers {
  static func run(_ measurement: Measurement) throws -> Outcome {
    var outcome = Outcome()
    let missing = Set(PeerSystem.allCases.flatMap { $0.missingPackages() }).sorted()
    if !missing.isEmpty {
      let advice = "to measure all systems, run: apt-get install " + missing.joined(separator: " ")
      StandardError.write("eval: \(advice)\n")
      outcome.failures.append(advice)
    }
    var systems: Column.Rows = []
    for system in PeerSystem.allCases where system.missingPackages().isEmpty {
      do {
        systems.append((system.rawValue, try measure(system, measurement)))
      } catch {
        outcome.failures.append("\(system.rawValue): \(error)")
      }
    }
    for (name, figures) in systems where figures["false_down"] != 0 {
      outcome.failures.append("\(name): live members were reported down")
    }
    outcome.add(["systems": JSON.object(systems)])
    if !systems.isEmpty { outcome.lines = PeerTable.lines(systems) }
    return outcome
  }

  private static func measure(_ system: PeerSystem, _ measurement: Measurement) throws -> JSON {
    measurement.progress.prefix = "\(system.rawValue): "
    measurement.progress.report("compiling")
    let folder = try TemporaryFolder()
    defer { withExtendedLifetime(folder) {} }
    let version: JSON = ["version": try system.version()]
    return version.adding(try PeerTrial(measurement, system, in: folder.path).run())
  }
}
