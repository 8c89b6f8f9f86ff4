package import GrapevineCore

/// The connections in memory that wait at one address to be accepted.
package final class MemoryBacklog: Sendable {
  package let endpoint: Endpoint
  /// The buffer, each way, of the connections that are accepted here.
  let capacity: Int
  /// What tells a loop that somebody waits; nil if tasks accept.
  let signal: MemorySignal?
  package let monitor = MemoryMonitor(State())

  /// Connections that may wait, as at a socket.
  private static let limit = 1_024

  package struct State {
    fileprivate var pipes: [MemoryPipe] = []
    package fileprivate(set) var isClosed = false

    /// Takes the connection that has waited longest; its opener may have given up.
    package mutating func takeFirst() -> MemoryPipe? {
      pipes.isEmpty ? nil : pipes.removeFirst()
    }
  }

  package init(endpoint: Endpoint, capacity: Int, signal: MemorySignal?) {
    self.endpoint = endpoint
    self.capacity = capacity
    self.signal = signal
  }

  /// Adds a connection; says whether there was room.
  package func push(_ pipe: MemoryPipe) -> Bool {
    monitor.change { state in
      if state.pipes.count >= Self.limit { state.pipes.removeAll(where: \.isAbandoned) }
      guard !state.isClosed, state.pipes.count < Self.limit else { return false }
      // In the queue's order, and before it can be taken.
      pipe.enqueue(capacity: capacity)
      state.pipes.append(pipe)
      signal?.set(true)
      return true
    }
  }

  /// Accepts for a loop: the connection that has waited longest, if any.
  package func accept() throws(SystemError) -> (connection: StreamConnection, source: Endpoint)? {
    guard monitor.read({ !$0.pipes.isEmpty }) else { return nil }
    // It goes on waiting if there is no descriptor for it.
    let pipeSignal = try MemorySignal()
    let descriptor = try pipeSignal.makeDescriptor()
    let first = monitor.change { state in
      defer { signal?.set(!state.pipes.isEmpty) }
      return state.takeFirst()
    }
    guard let pipe = first else { return nil }
    let end = MemoryEnd(pipe, .acceptor)
    guard pipe.accept() else { return nil }
    end.attach(pipeSignal)
    return (StreamConnection(end, descriptor), pipe.addresses?.opener ?? endpoint)
  }

  /// Refuses further connections, and resets those that wait.
  package func close() {
    let waiting = monitor.change { state in
      state.isClosed = true
      return exchange(&state.pipes, with: [])
    }
    for pipe in waiting {
      let end = MemoryEnd(pipe, .acceptor)
      end.resetOnClose()
      end.close()
    }
  }
}

extension MemoryBacklog.State {
  /// The number of those who wait and have not given up.
  package var waitingCount: Int { pipes.count { !$0.isAbandoned } }
}
