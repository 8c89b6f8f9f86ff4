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

  /// Whether the datagrams may form ``Trains``.
  @exclusivity(unchecked) package var allowsTrains: Bool = false
  /// The bytes of all datagrams, back to back.
  @exclusivity(unchecked) private var arena: [UInt8] = []
  /// The buffer that `rewrite` writes the new datagrams to.
  private var spareArena: [UInt8] = []
  @exclusivity(unchecked) private var entries: [(destination: Endpoint, end: Int)] = []

  private let vectors: UnsafeMutablePointer<iovec>
  private let addresses: UnsafeMutablePointer<sockaddr_in6>
  private let messages: UnsafeMutableBufferPointer<grapevine_message>
  private let controls: UnsafeMutablePointer<TrainControl<UInt16>>
  @exclusivity(unchecked) private var trains: Trains = Trains()

  package init() {
    var control = TrainControl<UInt16>()
    control.header.cmsg_len = MemoryLayout<TrainControl<UInt16>>.size
    (control.header.cmsg_level, control.header.cmsg_type) = (TrainOption.level, TrainOption.send)
    controls = .allocate(capacity: Self.batchSize)
    controls.initialize(repeating: control, count: Self.batchSize)
    vectors = .allocate(capacity: Self.batchSize)
    addresses = .allocate(capacity: Self.batchSize)
    messages = .allocate(capacity: Self.batchSize)
    vectors.initialize(repeating: iovec(), count: Self.batchSize)
    addresses.initialize(repeating: sockaddr_in6(), count: Self.batchSize)
    for index in 0..<Self.batchSize {
      var message = grapevine_message()
      message.header.msg_control = UnsafeMutableRawPointer(controls + index)
      message.header.msg_name = UnsafeMutableRawPointer(addresses + index)
      messages.initializeElement(at: index, to: message)
    }
  }

  deinit {
    controls.deallocate()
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
      for first in stride(from: 0, to: entries.count, by: Self.batchSize) {
        fillMessages(entries.indices[first...].prefix(Self.batchSize), bytes, socket)
        var sent: Int = 0
        while sent < trains.all.count {
          sent += send(sent..<trains.all.count, through: socket, &metrics)
        }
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

  /// Prepares one message for each train of the datagrams in `range`.
  private func fillMessages(
    _ range: Range<Int>,
    _ bytes: UnsafeMutableBufferPointer<UInt8>,
    _ socket: DatagramSocket
  ) {
    func start(of index: Int) -> Int { index == 0 ? 0 : entries[index - 1].end }
    let mayJoin = allowsTrains && socket.sendsTrains
    trains.removeAll()
    for index in range {
      let (destination, end) = entries[index]
      trains.add(size: end - start(of: index), to: destination, mayJoin: mayJoin)
    }
    var vector = vectors
    for (slot, train) in trains.all.enumerated() {
      controls[slot].size = UInt16(truncatingIfNeeded: train.size)
      setVectors(vector, count: train.count, of: slot)
      messages[slot].header.msg_namelen =
        train.destination.write(to: addresses + slot, isIPv6: socket.isIPv6)
      vector += train.count
    }
    for (index, place) in zip(range, trains.places) {
      messages[place.train].header.msg_iov[place.index] = iovec(
        iov_base: bytes.baseAddress.map { UnsafeMutableRawPointer($0 + start(of: index)) },
        iov_len: entries[index].end - start(of: index)
      )
    }
  }

  private func setVectors(_ first: UnsafeMutablePointer<iovec>, count: Int, of slot: Int) {
    (messages[slot].header.msg_iov, messages[slot].header.msg_iovlen) = (first, count)
    messages[slot].header.msg_controllen = count > 1 ? MemoryLayout<TrainControl<UInt16>>.stride : 0
  }

  /// Sends prepared messages in one system call; returns how many were sent or dropped.
  private func send(
    _ slots: Range<Int>,
    through socket: DatagramSocket,
    _ metrics: inout TransportMetrics
  ) -> Int {
    let batch = UnsafeMutableBufferPointer(rebasing: messages[slots])
    do {
      if let sent = try System.send(socket.descriptor, batch) { return sent }
      metrics.sendsBufferFull += batch.reduce(0) { $0 + $1.header.msg_iovlen }
      return batch.count
    } catch {
      // The error applies only to the first message; the next call retries the rest.
      let (slot, first) = (slots.lowerBound, batch[0].header)
      guard first.msg_iovlen == 1 else {
        // The device or the path may take single datagrams.
        for index in 0..<first.msg_iovlen {
          setVectors(first.msg_iov + index, count: 1, of: slot)
          _ = send(slot..<slot + 1, through: socket, &metrics)
        }
        return 1
      }
      metrics.countFailedSend(error)
      socket.recordFailedSend(error)
      if error.code == EMSGSIZE { sendInFragments(slot, through: socket, &metrics) }
      return 1
    }
  }

  /// Resends a message, which exceeds the path MTU, with fragmentation allowed.
  ///
  /// The retry is worthwhile because some networks deliver fragments.
  private func sendInFragments(
    _ slot: Int,
    through socket: DatagramSocket,
    _ metrics: inout TransportMetrics
  ) {
    socket.setMayFragment(true)
    defer { socket.setMayFragment(false) }
    do {
      let message = UnsafeMutableBufferPointer(rebasing: messages[slot...slot])
      if try System.send(socket.descriptor, message) == nil { metrics.sendsBufferFull += 1 }
    } catch {
      // The caller has already counted this datagram as too large.
      if error.code != EMSGSIZE { metrics.countFailedSend(error) }
    }
  }
}
