package import GrapevineCore
import Glibc

extension Mutation {
  /// Enables the mutation that `FAULT` names, which needs the `PlantedFaults` trait.
  package static func enableFromEnvironment() {
    guard let text = getenv("FAULT") else { return }
    let name = String(cString: text)
    #if PlantedFaults
      guard let fault = Mutation(rawValue: name) else {
        preconditionFailure("there is no fault \(name)")
      }
      Mutation.current = fault
    #else
      preconditionFailure("this build has no faults; \(name) needs --traits PlantedFaults")
    #endif
  }
}
