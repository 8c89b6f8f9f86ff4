internal import GrapevineCommandLine

/// Restricts options to certain scenarios and networks.
extension Options: OptionTarget {
  /// The scenarios that an option applies to.
  package struct Scope: Sendable {
    let scenarios: [Scenario]
    /// The only network that the option applies to, or nil for both.
    let network: Network?
  }
}

extension Option<Options> {
  var scenarios: [Scenario] { scope?.scenarios ?? Scenario.allCases }
  var network: Network? { scope?.network }

  func only(for scenarios: [Scenario], on network: Network? = nil) -> Option {
    limited(to: Options.Scope(scenarios: scenarios, network: network))
  }
}
