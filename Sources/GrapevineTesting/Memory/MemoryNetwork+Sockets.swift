public import Grapevine
package import GrapevineCore
package import GrapevineTransport

// Creates a node's sockets on a memory network.
extension MemoryNetwork: SubstituteNetwork {
  package func bind(_ endpoint: Endpoint) throws(SystemError) -> PortPair {
    let datagrams = try DatagramSocket(bind: endpoint, on: self)
    let listener = try StreamListener(bind: datagrams.boundEndpoint, on: self)
    return PortPair(datagrams: datagrams, listener: listener)
  }
}

extension Node.Configuration {
  /// Makes the node use `network` instead of the machine's network; `sockets` must be nil.
  ///
  /// If `bind` has only a port, each node gets its own IP address, starting at 10.0.0.1.
  public mutating func use(_ network: MemoryNetwork) { memoryNetwork = network }
}

extension DatagramSocket {
  package convenience init(bind endpoint: Endpoint, on network: MemoryNetwork) throws(SystemError) {
    let memory = try MemoryDatagramSocket(bind: endpoint, on: network)
    self.init(memory, try memory.mailbox.signal.makeDescriptor(), boundTo: memory.mailbox.endpoint)
  }
}

extension StreamListener {
  /// The buffer size, in each direction, of the connections that a node accepts.
  private static let memoryCapacity = 65_536

  package convenience init(bind endpoint: Endpoint, on network: MemoryNetwork) throws(SystemError) {
    let signal = try MemorySignal()
    let memory = try MemoryListenerSocket(
      bind: endpoint,
      on: network,
      capacity: Self.memoryCapacity,
      signal: signal
    )
    self.init(memory, try signal.makeDescriptor(), boundTo: memory.backlog.endpoint)
  }
}

extension StreamConnection {
  package convenience init(
    connectingTo endpoint: Endpoint,
    from source: Endpoint,
    on network: MemoryNetwork
  ) throws(SystemError) {
    let signal = try MemorySignal()
    let descriptor = try signal.makeDescriptor()
    let end = network.connect(to: endpoint, from: source)
    end.attach(signal)
    self.init(end, descriptor, target: endpoint)
  }
}
