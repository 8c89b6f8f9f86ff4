internal import Grapevine
internal import GrapevineCore

extension Node {
  /// How long a command waits for members to acknowledge its leave.
  static let leaveLimit = Duration.seconds(5)

  /// Leaves the cluster, and throws the code `cancelled` after ``leaveLimit``.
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
