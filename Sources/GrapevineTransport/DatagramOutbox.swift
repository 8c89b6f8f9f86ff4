internal import CGrapevineLinux
internal import Glibc
package import GrapevineCore

/// Collects outgoing datagrams in one reusable arena and sends them in batches.
package final class DatagramOutbox {
  /// The maximum number of datagrams per system call.
  package static let batchSize = 64
  /// The largest capacity that an emptied arena keeps.
  ///
  /// A larger arena is freed, so that a rare large batch doesn't hold on to memory.
  private static let retainedCapacityLimit = 256 * 1_024

  /// The bytes of all datagrams, back to back.
  @exclusivity(unchecked) private var arena: [UInt8] = []
  /// The buffer that `rewrite` writes the new datagrams to.
  private var spareArena: [UInt8] = []
  @exclusivity(unchecked) private var entries: [(destination: Endpoint, end: Int)] = []

  private let vectors: UnsafeMutablePointer<iovec>
  private let addresses: UnsafeMutablePointer<sockaddr_in6>
  private let messages: UnsafeMutableBufferPointer<grapevine_message>

  package init() {
    vectors = .allocate(capacity: Self.batchSize)
    addresses = .allocate(capacity: Self.batchSize)
    messages = .allocate(capacity: Self.batchSize)
    vectors.initialize(repeating: iovec(), count: Self.batchSize)
    addresses.initialize(repeating: sockaddr_in6(), count: Self.batchSize)
    for index in 0..<Self.batchSize {
      var message = grapevine_message()
      message.header.msg_iov = vectors + index
      message.header.msg_iovlen = 1
      message.header.msg_name = UnsafeMutableRawPointer(addresses + index)
      messages.initializeElement(at: index, to: message)
    }
  }

  deinit {
    messages.deallocate()
    addresses.deallocate()
    vectors.deallocate()
  }
}

extension DatagramOutbox {
  /// The number of queued datagrams.
  package var count: Int { entries.count }

  /// Queues the datagram that `write` appends to the arena; returns false if nothing was queued.
  ///
  /// `write` returns the destination, or nil if it wrote no datagram.
  package func append(_ write: (inout [UInt8]) -> Endpoint?) -> Bool {
    let start = arena.count
    guard let destination = write(&arena) else { return false }
    precondition(arena.count >= start, "earlier datagrams were truncated")
    entries.append((destination, arena.count))
    return true
  }

  /// Replaces each datagram with the bytes that `body` appends, or drops it if `body` returns
  /// false.
  package func rewrite(_ body: (_ old: Span<UInt8>, _ new: inout [UInt8]) -> Bool) {
    var old: [UInt8] = []
    swap(&old, &arena)
    swap(&arena, &spareArena)
    let datagrams = entries
    entries.removeAll(keepingCapacity: true)
    var start = 0
    for (destination, end) in datagrams {
      let newStart = arena.count
      if body(old.span.extracting(start..<end), &arena) {
        entries.append((destination, arena.count))
      } else {
        arena.removeLast(arena.count - newStart)
      }
      start = end
    }
    old.removeAll(keepingCapacity: old.capacity <= Self.retainedCapacityLimit)
    spareArena = old
  }

  /// Sends all datagrams and empties the outbox.
  ///
  /// A datagram that can't be sent is dropped and counted in `metrics`. This also happens if the
  /// socket buffer is full, because waiting would make the datagram stale.
  package func send(through socket: DatagramSocket, counting metrics: inout TransportMetrics) {
    if let substitute = socket.substitute {
      metrics.sendsTooLarge += substitute.send(self)
      removeAll()
      return
    }
    arena.withUnsafeMutableBufferPointer { bytes in
      var first = 0
      while first < entries.count {
        let count = min(Self.batchSize, entries.count - first)
        fillVectors(first..<first + count, bytes, socket)
        first += sendBatch(count, through: socket, &metrics)
      }
    }
    removeAll()
  }

  /// Calls `body` with each datagram, in order.
  package func forEach(_ body: (_ destination: Endpoint, _ bytes: Span<UInt8>) -> Void) {
    var start = 0
    for (destination, end) in entries {
      body(destination, arena.span.extracting(start..<end))
      start = end
    }
  }

  /// Discards all datagrams.
  package func removeAll() {
    entries.removeAll(keepingCapacity: true)
    arena.removeAll(keepingCapacity: arena.capacity <= Self.retainedCapacityLimit)
  }

  private func fillVectors(
    _ range: Range<Int>,
    _ bytes: UnsafeMutableBufferPointer<UInt8>,
    _ socket: DatagramSocket
  ) {
    var start = range.lowerBound == 0 ? 0 : entries[range.lowerBound - 1].end
    for (slot, index) in range.enumerated() {
      let entry = entries[index]
      vectors[slot].iov_base = bytes.baseAddress.map { UnsafeMutableRawPointer($0 + start) }
      vectors[slot].iov_len = entry.end - start
      messages[slot].header.msg_namelen =
        entry.destination.write(to: addresses + slot, isIPv6: socket.isIPv6)
      start = entry.end
    }
  }

  /// Sends up to `count` prepared messages in one system call; returns how many were sent or
  /// dropped.
  private func sendBatch(
    _ count: Int,
    through socket: DatagramSocket,
    _ metrics: inout TransportMetrics
  ) -> Int {
    do {
      let batch = UnsafeMutableBufferPointer(rebasing: messages[..<count])
      if let sent = try System.send(socket.descriptor, batch) { return sent }
      metrics.sendsBufferFull += count
      return count
    } catch {
      // The error applies only to the first datagram; the next call retries the rest.
      metrics.countFailedSend(error)
      socket.recordFailedSend(error)
      if error.code == EMSGSIZE { sendInFragments(through: socket, &metrics) }
      return 1
    }
  }

  /// Resends the first message, which exceeds the path MTU, with fragmentation allowed.
  ///
  /// The retry is worthwhile because some networks deliver fragments.
  private func sendInFragments(through socket: DatagramSocket, _ metrics: inout TransportMetrics) {
    socket.setMayFragment(true)
    defer { socket.setMayFragment(false) }
    do {
      let first = UnsafeMutableBufferPointer(rebasing: messages[..<1])
      if try System.send(socket.descriptor, first) == nil { metrics.sendsBufferFull += 1 }
    } catch {
      // `sendBatch` has already counted this datagram as too large.
      if error.code != EMSGSIZE { metrics.countFailedSend(error) }
    }
  }
}
