internal import Grapevine
internal import GrapevineCore

/// Limits how long a command waits for its node to leave the cluster.
extension Node {
  /// How long a command waits for members to acknowledge that its node is leaving.
  static let leaveTimeout = Duration.seconds(5)

  /// Leaves the cluster, or throws an error with the code `cancelled` after ``leaveTimeout``.
  func leaveWithTimeout() async throws -> LeaveReport {
    let leaving = Task { try await leave() }
    let timer = Task {
      try await Task.sleep(for: Self.leaveTimeout)
      leaving.cancel()
    }
    defer { timer.cancel() }
    return try await leaving.value
  }
}
