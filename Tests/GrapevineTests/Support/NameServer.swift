import Grapevine
import GrapevineCore
import GrapevineTransport

/// A fake DNS server that resolves only the names that a test sets.
final class NameServer: Sendable {
  private struct State {
    var addresses: [String: [Endpoint]] = [:]
    var questionCounts: [String: Int] = [:]
  }

  private let state = Locked(State())

  /// Creates a loop whose nodes resolve names with this server.
  func makeLoop() throws(NodeError) -> Node.Loop {
    try Node.Loop(resolver: Resolver { [self] host, port in answer(host, port) })
  }

  /// Makes `host` resolve to these nodes, regardless of the requested port.
  func set(_ host: String, _ nodes: Node...) {
    set(host, nodes.map(\.address))
  }

  /// Makes `host` resolve to these addresses, or fail to resolve if there are none.
  func set(_ host: String, _ addresses: [Endpoint]) {
    state.withLock { $0.addresses[host] = addresses.isEmpty ? nil : addresses }
  }

  /// Returns the number of lookups of `host`.
  func questionCount(_ host: String) -> Int {
    state.withLock { $0.questionCounts[host] ?? 0 }
  }

  private func answer(_ host: String, _ port: UInt16) -> Resolver.Answer {
    state.withLock { state in
      state.questionCounts[host, default: 0] += 1
      guard let found = state.addresses[host] else {
        return .failure(ResolutionError(host: host, reason: .unknownHost))
      }
      return .success(found)
    }
  }
}
