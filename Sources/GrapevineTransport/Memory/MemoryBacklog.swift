package import GrapevineCore

/// The accept queue of an in-memory listener.
package final class MemoryBacklog: Sendable {
  package let endpoint: Endpoint
  /// The buffer size, per direction, of the connections that this listener accepts.
  let capacity: Int
  /// Signals an event loop that connections are pending.
  let signal: MemorySignal
  package let monitor = MemoryMonitor(State())

  /// The maximum number of pending connections, the same as for a kernel listener.
  private static let limit = 1_024

  package struct State {
    fileprivate var pipes: [MemoryPipe] = []
    package fileprivate(set) var isClosed = false

    /// Removes and returns the oldest connection, even if its opener has abandoned it.
    package mutating func popFirst() -> MemoryPipe? {
      pipes.isEmpty ? nil : pipes.removeFirst()
    }
  }

  package init(endpoint: Endpoint, capacity: Int, signal: MemorySignal) {
    self.endpoint = endpoint
    self.capacity = capacity
    self.signal = signal
  }

  /// Enqueues a connection; returns false if the queue is full or closed.
  package func push(_ pipe: MemoryPipe) -> Bool {
    monitor.change { state in
      if state.pipes.count >= Self.limit { state.pipes.removeAll(where: \.isAbandoned) }
      guard !state.isClosed, state.pipes.count < Self.limit else { return false }
      // Mark the pipe as queued while holding the lock, so that pipes are marked in queue order and
      // before they can be accepted.
      pipe.enqueue(capacity: capacity)
      state.pipes.append(pipe)
      signal.set(true)
      return true
    }
  }

  /// Accepts the oldest pending connection, if any, for use on an event loop.
  package func accept() throws(SystemError) -> (connection: StreamConnection, source: Endpoint)? {
    guard monitor.read({ !$0.pipes.isEmpty }) else { return nil }
    // Create the descriptors before dequeuing, so that an error leaves the connection queued.
    let pipeSignal = try MemorySignal()
    let descriptor = try pipeSignal.makeDescriptor()
    let first = monitor.change { state in
      defer { signal.set(!state.pipes.isEmpty) }
      return state.popFirst()
    }
    guard let pipe = first else { return nil }
    let end = MemoryEnd(pipe, .acceptor)
    guard pipe.accept() else { return nil }
    end.attach(pipeSignal)
    return (StreamConnection(end, descriptor), pipe.addresses?.opener ?? endpoint)
  }

  /// Refuses further connections and resets the pending ones.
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
