package import Grapevine
import GrapevineTesting
import GrapevineTransport

/// A minimal custom transport, in which a dial directly calls the acceptor for that address.
package final class DirectTransport: StreamDialer {
  private let acceptors = Locked<[Endpoint: any StreamAcceptor]>([:])
  private let counts = Locked((begun: 0, open: 0))

  package struct NobodyListens: Error {}

  package init() {}

  package var dialCount: Int { counts.withLock { $0.begun } }
  package var openCount: Int { counts.withLock { $0.open } }

  package func dial(_ address: Endpoint, carrying stream: ByteStream) async throws {
    counts.withLock { $0 = ($0.begun + 1, $0.open + 1) }
    defer { counts.withLock { $0.open -= 1 } }
    guard let acceptor = acceptors.withLock({ $0[address] }) else { throw NobodyListens() }
    try await acceptor.accept(stream, from: nil)
  }

  package func serve(_ acceptor: (any StreamAcceptor)?, at address: Endpoint) {
    acceptors.withLock { $0[address] = acceptor }
  }

  /// Starts `node-N` at an address that this machine doesn't have.
  package func start(_ number: Int, _ adjust: (inout Node.Configuration) -> Void = { _ in }) throws
    -> Node
  {
    var configuration = Node.Configuration(name: "node-\(number)", bind: "192.0.2.\(number):443")
    configuration.dialer = self
    configuration.logSink = nil
    configuration.gossip.interval = .milliseconds(50)
    adjust(&configuration)
    let node = try Node(configuration)
    serve(node, at: node.address)
    return node
  }
}
