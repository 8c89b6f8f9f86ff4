internal import GrapevineCommandLine

/// Restricts options to certain scenarios and networks.
extension Options: OptionTarget {
  /// The scenarios that an option applies to.
  package struct Scope: Sendable {
    let scenarios: [Scenario]
    /// The only network that the option applies to, or nil for both.
    let network: Network?
    /// Sentences of the option's help that apply to only one scenario.
    var remarks: [Scenario: String] = [:]
  }
}

extension Option<Options> {
  var scenarios: [Scenario] { scope?.scenarios ?? Scenario.allCases }
  var network: Network? { scope?.network }

  func only(for scenarios: [Scenario], on network: Network? = nil) -> Option {
    limited(to: Options.Scope(scenarios: scenarios, network: network, remarks: remarks))
  }

  /// Adds a sentence to the option's help, which the help of other scenarios omits.
  func remark(for scenario: Scenario, _ clause: String) -> Option {
    var scope = scope ?? Options.Scope(scenarios: scenarios, network: nil)
    scope.remarks[scenario] = "For \(scenario.rawValue), \(clause)"
    return limited(to: scope)
  }

  /// Returns the explanation, followed by the remarks for `scenarios`.
  func help(for scenarios: [Scenario]) -> String {
    ([explanation] + scenarios.compactMap { remarks[$0] }).joined(separator: " ")
  }

  private var remarks: [Scenario: String] { scope?.remarks ?? [:] }
}
