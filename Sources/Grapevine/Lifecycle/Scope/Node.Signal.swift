import Glibc
import GrapevineTransport

extension Node {
  /// A signal that makes ``withNode(_:leavingOn:drain:stopTimeout:_:)`` leave the cluster.
  public struct Signal: Hashable, Sendable {
    private let number: CInt

    /// SIGTERM, which Kubernetes, systemd and `kill` send to stop a process.
    public static let sigterm = Signal(number: SIGTERM)
    /// SIGINT, which Ctrl-C sends.
    public static let sigint = Signal(number: SIGINT)
    /// SIGHUP, which a closed terminal sends.
    public static let sighup = Signal(number: SIGHUP)

    static func watch(
      _ signals: Set<Signal>,
      _ handler: @escaping @Sendable () -> Void
    ) throws(NodeError) -> SignalWatch {
      do {
        return try SignalWatch(Set(signals.map(\.number)), handler)
      } catch {
        throw NodeError(error, value: "signals")
      }
    }
  }
}
