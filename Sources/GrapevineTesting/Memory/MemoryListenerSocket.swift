package import GrapevineCore
package import GrapevineTransport

/// An in-memory listening socket, which keeps its address bound until it is closed or released.
package final class MemoryListenerSocket: Sendable {
  package let network: MemoryNetwork
  package let backlog: MemoryBacklog

  /// Binds the address; `signal` tells an event loop that connections are pending.
  package init(
    bind endpoint: Endpoint,
    on network: MemoryNetwork,
    capacity: Int,
    signal: MemorySignal
  ) throws(SystemError) {
    self.network = network
    backlog = try network.bindBacklog(to: endpoint, capacity: capacity, signal: signal)
  }

  deinit {
    _ = close()
  }
}

extension MemoryListenerSocket: SubstituteListener {
  package func connect(to endpoint: Endpoint) throws(SystemError) -> StreamConnection {
    try StreamConnection(connectingTo: endpoint, from: backlog.endpoint, on: network)
  }

  /// Unbinds the address and aborts pending connections; returns whether the socket was still open.
  package func close() -> Bool {
    network.unbind(backlog)
  }

  /// Accepts the oldest pending connection without blocking; nil if there is none.
  package func accept() throws(SystemError) -> (connection: StreamConnection, source: Endpoint)? {
    try backlog.accept()
  }
}
