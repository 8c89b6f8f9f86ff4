public import GrapevineCore
import GrapevineTransport

/// Accepts connections at an address of a ``MemoryNetwork``.
///
/// ```swift
/// let network = MemoryNetwork()
/// let listener = try network.listen(on: "10.0.0.9:80")
/// async let dialled = network.dial("10.0.0.9:80")
/// let server = try await listener.accept()
/// let client = try await dialled
/// try await client.write(Array("ping".utf8))
/// let question = try await server.read()
/// ```
///
/// The listener closes when it is released.
public final class MemoryListener: Sendable {
  private let binding: MemoryListenerSocket
  private let network: MemoryNetwork

  init(_ binding: MemoryListenerSocket, on network: MemoryNetwork) {
    self.binding = binding
    self.network = network
  }
}

extension MemoryListener {
  /// The listener's address, including the port that was actually bound.
  public var address: Endpoint { binding.backlog.endpoint }

  /// Accepts the oldest pending connection, or waits for a connection if there is none.
  ///
  /// Several tasks may wait at the same time.
  ///
  /// - Throws: ``MemoryNetworkError`` with the code `listenerClosed` if the listener is closed, or
  ///   `cancelled` if the task is cancelled.
  public func accept() async throws(MemoryNetworkError) -> MemoryConnection {
    while true {
      let found: MemoryPipe?? = await binding.backlog.monitor.attempt { state in
        if let pipe = state.popFirst() { return (.done(pipe), true) }
        return (state.isClosed ? .done(nil) : .wait(until: nil), false)
      }
      guard let found else { throw .cancelled }
      guard let pipe = found else {
        throw MemoryNetworkError(
          .listenerClosed,
          "listener closed: “\(address)” accepts nobody any more"
        )
      }
      let end = MemoryEnd(pipe, .acceptor)
      // Skip a connection whose dialer has already given up.
      if pipe.accept() { return MemoryConnection(end) }
    }
  }

  /// Connects to this listener, and waits until the connection is accepted.
  ///
  /// - Parameter timeout: How long to wait; nil for no limit.
  /// - Returns: The dialling end of the connection.
  /// - Throws: ``MemoryNetworkError`` with one of these codes:
  ///   - `serverClosed` if the listener closes before it accepts the connection.
  ///   - `refused` if too many connections are waiting to be accepted.
  ///   - `deadlineExceeded` if the timeout passes.
  ///   - `cancelled` if the task is cancelled.
  public func dial(timeout: Duration? = nil) async throws(MemoryNetworkError) -> MemoryConnection {
    guard !isClosed else { throw serverClosed }
    do {
      return try await network.dial(address.description, timeout: timeout)
    } catch {
      // The listener may have closed since the check above.
      throw error.code == .refused && isClosed ? serverClosed : error
    }
  }

  /// The number of connections waiting to be accepted.
  package var waitingCount: Int { binding.backlog.monitor.read { $0.waitingCount } }

  /// The number of tasks waiting in ``accept()``.
  package var acceptorCount: Int { binding.backlog.monitor.waitingCount }

  private var isClosed: Bool { binding.backlog.monitor.read { $0.isClosed } }

  private var serverClosed: MemoryNetworkError {
    MemoryNetworkError(.serverClosed, "server closed: the listener on “\(address)” was closed")
  }

  /// Stops listening and frees the address.
  ///
  /// Pending `accept` and `dial` calls fail. Accepted connections stay open.
  ///
  /// - Throws: ``MemoryNetworkError`` with the code `alreadyClosed` if the listener is already
  ///   closed.
  public func close() throws(MemoryNetworkError) {
    guard binding.close() else {
      throw MemoryNetworkError(
        .alreadyClosed,
        "already closed: the listener on “\(address)” was closed before"
      )
    }
  }
}
