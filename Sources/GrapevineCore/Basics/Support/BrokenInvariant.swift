/// An error for inconsistent internal state or an exceeded limit, which always indicates a bug.
package struct BrokenInvariant: Error, Sendable, CustomStringConvertible {
  package let description: String

  package init(_ description: String) {
    self.description = description
  }
}

/// A value that can check its own invariants.
package protocol SelfVerifying {
  /// Throws an error for the first broken invariant.
  func verifyInvariants() throws(BrokenInvariant)
}

extension SelfVerifying {
  /// Traps on the first broken invariant.
  package func checkInvariants() {
    do {
      try verifyInvariants()
    } catch {
      preconditionFailure(error.description)
    }
  }
}

/// Throws a ``BrokenInvariant`` with `message` unless `condition` is true.
func require(_ condition: Bool, _ message: @autoclosure () -> String) throws(BrokenInvariant) {
  guard condition else { throw BrokenInvariant(message()) }
}
