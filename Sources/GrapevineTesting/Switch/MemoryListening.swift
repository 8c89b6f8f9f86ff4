package import GrapevineCore
package import GrapevineTransport

/// What somebody holds of an address for streams; it is free again when this goes.
package final class MemoryListening: Sendable {
  package let network: MemorySwitch
  package let backlog: MemoryBacklog

  /// Binds for a loop that watches the signal, or, without one, for tasks.
  package init(
    bind endpoint: Endpoint,
    on network: MemorySwitch,
    capacity: Int,
    signal: MemorySignal? = nil
  ) throws(SystemError) {
    self.network = network
    backlog = try network.bindBacklog(to: endpoint, capacity: capacity, signal: signal)
  }

  deinit {
    _ = close()
  }
}

extension MemoryListening: SubstituteListener {
  package func connect(to endpoint: Endpoint) throws(SystemError) -> StreamConnection {
    try StreamConnection(connectingTo: endpoint, from: backlog.endpoint, on: network)
  }

  /// Frees the address and breaks off those who wait; says whether it was still open.
  package func close() -> Bool {
    network.unbind(backlog)
  }

  /// Accepts for a loop: the connection that has waited longest, if any.
  package func accept() throws(SystemError) -> (connection: StreamConnection, source: Endpoint)? {
    try backlog.accept()
  }
}
