package import Testing

/// Polls until `condition` holds, and fails the test after a generous timeout.
package func eventually(
  _ what: Comment,
  within limit: Duration = .seconds(120),
  sourceLocation: SourceLocation = #_sourceLocation,
  _ condition: () throws -> Bool
) async throws {
  let clock = ContinuousClock()
  let deadline = clock.now + limit
  while try !condition() {
    guard clock.now < deadline else {
      Issue.record(what, sourceLocation: sourceLocation)
      throw TimeIsUp()
    }
    try await Task.sleep(for: .milliseconds(2))
  }
}

/// The error of a test that has waited in vain.
package struct TimeIsUp: Error {
  package init() {}
}
