import Grapevine

/// Returns a configuration with a free loopback port and a short gossip interval.
func quickConfiguration(_ name: String) -> Node.Configuration {
  var configuration = Node.Configuration()
  configuration.logSink = nil
  configuration.bind = "127.0.0.1:0"
  configuration.name = name
  configuration.gossip.interval = .milliseconds(30)
  return configuration
}

/// Waits until `condition` is true; returns false after 20 seconds.
func holds(_ condition: () throws -> Bool) async throws -> Bool {
  let clock = ContinuousClock()
  let deadline = clock.now + .seconds(20)
  while try !condition() {
    guard clock.now < deadline else { return false }
    try await Task.sleep(for: .milliseconds(2))
  }
  return true
}
