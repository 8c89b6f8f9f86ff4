internal import Grapevine
internal import GrapevineCore

/// Limits how long a command waits for its node to leave the cluster.
extension Node {
  /// How long a command waits for members to acknowledge its leave.
  static let leaveLimit = Duration.seconds(5)

  /// Leaves the cluster, or throws an error with the code `cancelled` after ``leaveTimeout``.
  func leaveInTime() async throws -> LeaveReport {
    let leaving = Task { try await leave() }
    let timer = Task {
      try await Task.sleep(for: Self.leaveLimit)
      leaving.cancel()
    }
    defer { timer.cancel() }
    return try await leaving.value
  }
}
