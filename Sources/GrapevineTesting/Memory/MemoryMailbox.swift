internal import GrapevineCore
internal import GrapevineTransport

/// The receive queue for datagrams at one address of a memory network.
final class MemoryMailbox: Sendable {
  let endpoint: Endpoint
  let signal: MemorySignal
  private let state = Locked(State())

  /// The queue's capacity in bytes, like a socket's receive buffer.
  private static let sizeLimit = 1 << 20
  /// The bytes charged per datagram on top of its payload.
  ///
  /// This charge also bounds the number of queued datagrams.
  private static let overhead = 256

  struct Datagram {
    let source: Endpoint
    let bytes: [UInt8]
  }

  private struct State {
    var datagrams: [Datagram] = []
    var size = 0
  }

  init(endpoint: Endpoint) throws(SystemError) {
    self.endpoint = endpoint
    signal = try MemorySignal()
  }

  /// Enqueues a datagram; returns false if the queue is full.
  func enqueue(_ datagram: Datagram) -> Bool {
    state.withLock { state in
      let size = datagram.bytes.count + Self.overhead
      guard state.size + size <= Self.sizeLimit else { return false }
      state.size += size
      state.datagrams.append(datagram)
      signal.set(true)
      return true
    }
  }

  /// Removes and returns up to `limit` of the oldest datagrams.
  func dequeue(atMost limit: Int) -> [Datagram] {
    state.withLock { state in
      let batch = Array(state.datagrams.prefix(limit))
      state.datagrams.removeFirst(batch.count)
      state.size -= batch.reduce(0) { $0 + $1.bytes.count + Self.overhead }
      signal.set(!state.datagrams.isEmpty)
      return batch
    }
  }
}

/// An in-memory datagram socket, which keeps its address bound until it is released.
final class MemoryDatagramSocket: Sendable {
  let network: MemoryNetwork
  let mailbox: MemoryMailbox

  init(bind endpoint: Endpoint, on network: MemoryNetwork) throws(SystemError) {
    self.network = network
    mailbox = try network.bindMailbox(to: endpoint)
  }

  deinit {
    network.unbind(mailbox)
  }
}

extension MemoryDatagramSocket: SubstituteDatagrams {
  func receive(into inbox: DatagramInbox) {
    for datagram in mailbox.dequeue(atMost: DatagramInbox.capacity) {
      inbox.append(datagram.bytes.span, from: datagram.source)
    }
  }

  func send(_ outbox: DatagramOutbox) -> Int {
    var tooLargeCount = 0
    outbox.forEach { destination, bytes in
      if bytes.count <= Self.sizeLimit(isIPv6: destination.isIPv6) {
        let copy = bytes.withUnsafeBufferPointer { Array($0) }
        network.send(copy, from: mailbox.endpoint, to: destination)
      } else {
        tooLargeCount += 1
      }
    }
    return tooLargeCount
  }

  /// Returns the largest UDP payload, which is smaller for IPv4 than for IPv6.
  private static func sizeLimit(isIPv6: Bool) -> Int { isIPv6 ? 65_527 : 65_507 }
}
