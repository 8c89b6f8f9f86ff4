internal import CGrapevineLinux
internal import Glibc
package import GrapevineCore

/// A reusable buffer that receives one batch of datagrams of any size.
///
/// Each event loop has one inbox, which all its sockets share. The inbox reserves 4 MiB, but only
/// the pages that datagrams have touched become resident: about 256 KiB if all datagrams are small.
package final class DatagramInbox {
  /// The number of slots, each of which takes a datagram or one of the ``Trains``.
  package static let capacity = 64
  /// The size of a slot, which fits any UDP payload: up to 65,507 bytes on IPv4 and 65,527 on IPv6.
  private static let slotSize = 65_536
  /// The distance between slots.
  ///
  /// It includes padding, because page-aligned slots would all map to the same few CPU cache lines.
  private static let slotStride = slotSize + 64

  private let bytes: UnsafeMutablePointer<UInt8>
  private let vectors: UnsafeMutablePointer<iovec>
  private let addresses: UnsafeMutablePointer<sockaddr_in6>
  private let messages: UnsafeMutableBufferPointer<grapevine_message>
  private let controls: UnsafeMutablePointer<TrainControl<CInt>>
  @exclusivity(unchecked) private var datagrams: [(slot: Int, range: Range<Int>)] = []

  /// The number of datagrams in the batch.
  package var count: Int { datagrams.count }

  package init() {
    controls = .allocate(capacity: Self.capacity)
    controls.initialize(repeating: TrainControl(), count: Self.capacity)
    bytes = .allocate(capacity: Self.capacity * Self.slotStride)
    vectors = .allocate(capacity: Self.capacity)
    addresses = .allocate(capacity: Self.capacity)
    messages = .allocate(capacity: Self.capacity)
    addresses.initialize(repeating: sockaddr_in6(), count: Self.capacity)
    for index in 0..<Self.capacity {
      let slot = iovec(iov_base: bytes + index * Self.slotStride, iov_len: Self.slotSize)
      (vectors + index).initialize(to: slot)
      var message = grapevine_message()
      message.header.msg_iov = vectors + index
      message.header.msg_iovlen = 1
      message.header.msg_name = UnsafeMutableRawPointer(addresses + index)
      message.header.msg_control = UnsafeMutableRawPointer(controls + index)
      messages.initializeElement(at: index, to: message)
    }
  }

  deinit {
    controls.deallocate()
    messages.deallocate()
    addresses.deallocate()
    vectors.deallocate()
    bytes.deallocate()
  }
}

extension DatagramInbox {
  /// Replaces the batch with the datagrams that are pending on `socket`, if any.
  package func receive(from socket: DatagramSocket) throws(SystemError) {
    removeAll()
    if let substitute = socket.substitute { return substitute.receive(into: self) }
    for index in 0..<Self.capacity {
      messages[index].header.msg_namelen = socklen_t(MemoryLayout<sockaddr_in6>.size)
      messages[index].header.msg_controllen = MemoryLayout<TrainControl<CInt>>.stride
    }
    for slot in 0..<(try System.receive(socket.descriptor, into: messages) ?? 0) {
      let (length, control) = (Int(messages[slot].length), controls[slot])
      let isTrain =
        messages[slot].header.msg_controllen > 0 && control.header.cmsg_level == TrainOption.level
        && control.header.cmsg_type == TrainOption.receive
      let size = max(1, isTrain ? Int(control.size) : length)
      for start in stride(from: 0, to: max(1, length), by: size) {
        datagrams.append((slot, start..<min(start + size, length)))
      }
    }
  }

  /// Empties the batch.
  package func removeAll() { datagrams.removeAll(keepingCapacity: true) }

  /// Appends a datagram that did not arrive through a kernel socket.
  package func append(_ datagram: Span<UInt8>, from source: Endpoint) {
    precondition(count < Self.capacity && datagram.count <= Self.slotSize)
    let slot = UnsafeMutableRawBufferPointer(
      start: bytes + count * Self.slotStride,
      count: datagram.count
    )
    datagram.withUnsafeBytes { slot.copyMemory(from: $0) }
    messages[count].header.msg_flags = 0
    _ = source.write(to: addresses + count, isIPv6: source.isIPv6)
    datagrams.append((count, 0..<datagram.count))
  }

  /// Returns whether the datagram was larger than its buffer; if so, the caller must drop it.
  package func isTruncated(at index: Int) -> Bool {
    messages[datagrams[index].slot].header.msg_flags & CInt(MSG_TRUNC) != 0
  }

  /// Returns the datagram's source address.
  package func source(at index: Int) -> Endpoint? {
    let address = UnsafeRawPointer(addresses + datagrams[index].slot)
    return Endpoint(address.assumingMemoryBound(to: sockaddr.self))
  }

  /// Calls `body` with the datagram's bytes.
  package func withDatagram<Result>(at index: Int, _ body: (Span<UInt8>) -> Result) -> Result {
    let (slot, range) = datagrams[index]
    let start = bytes + slot * Self.slotStride + range.lowerBound
    let datagram = UnsafeBufferPointer(start: start, count: range.count)
    return body(datagram.span)
  }
}
