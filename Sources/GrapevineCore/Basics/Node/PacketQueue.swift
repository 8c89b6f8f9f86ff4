/// A bounded queue of outgoing packets, stored in a single reusable buffer.
package struct PacketQueue: Sendable {
  private var bytes: [UInt8] = []
  private var items: [Item] = []
  private var head = 0
  /// How many times in a row the queue drained after holding no more than `smallSize` bytes.
  private var smallDrainCount = 0
  private let limit: Int
  /// The number of packets dropped because the queue was full.
  package private(set) var droppedCount = 0
  /// The remaining number of bytes that may be queued for one restricted endpoint.
  private var quota: (endpoint: Endpoint, size: Int)?

  private struct Item {
    var endpoint: Endpoint
    var start: Int
    var end: Int
  }

  package init(limit: Int) {
    self.limit = limit
  }

  package var isEmpty: Bool { head == items.count }
  package var count: Int { items.count - head }
  /// The bytes that were appended since the queue was last empty.
  var size: Int { bytes.count }

  /// Limits the bytes queued for `endpoint` to `size`, until `clearQuota()` is called.
  package mutating func setQuota(for endpoint: Endpoint, to size: Int) {
    quota = (endpoint, size)
  }

  package mutating func clearQuota() {
    quota = nil
  }

  /// Returns how many more bytes may be queued for `endpoint`.
  package func remainingQuota(for endpoint: Endpoint) -> Int {
    guard let quota, quota.endpoint == endpoint else { return .max }
    return quota.size
  }

  /// Appends the packet that `body` writes, and returns its offset in the buffer.
  ///
  /// Drops the packet and returns nil if the queue is full or the packet exceeds the endpoint's
  /// quota.
  @discardableResult
  package mutating func append(to endpoint: Endpoint, _ body: (inout [UInt8]) -> Void) -> Int? {
    let start = bytes.count
    guard count < limit else {
      droppedCount += 1
      return nil
    }
    body(&bytes)
    guard bytes.count - start <= remainingQuota(for: endpoint) else {
      bytes.removeLast(bytes.count - start)
      return nil
    }
    if quota?.endpoint == endpoint { quota?.size -= bytes.count - start }
    items.append(Item(endpoint: endpoint, start: start, end: bytes.count))
    return start
  }

  /// Removes the most recently appended packet.
  package mutating func removeLast() {
    guard head < items.count else { return }
    let item = items.removeLast()
    bytes.removeLast(item.end - item.start)
    if quota?.endpoint == item.endpoint { quota?.size += item.end - item.start }
  }

  /// Dequeues the oldest packet into `buffer`, and returns its destination.
  package mutating func next(into buffer: inout [UInt8]) -> Endpoint? {
    guard head < items.count else { return nil }
    let item = items[head]
    head += 1
    buffer.append(contentsOf: bytes[item.start..<item.end])
    if head == items.count { recycle() }
    return item.endpoint
  }

  /// Clears the buffers, and frees the capacity left by a burst once traffic is low again.
  private mutating func recycle() {
    smallDrainCount = bytes.count <= Self.smallSize ? smallDrainCount + 1 : 0
    var keepsCapacity = bytes.capacity <= 65_536
    if smallDrainCount == Self.smallDrainsBeforeShrink {
      smallDrainCount = 0
      keepsCapacity = keepsCapacity && bytes.capacity <= 2 * Self.smallSize
    }
    head = 0
    items.removeAll(keepingCapacity: keepsCapacity && items.capacity <= 64)
    bytes.removeAll(keepingCapacity: keepsCapacity)
  }

  private static let smallSize = 1_024
  private static let smallDrainsBeforeShrink = 8
}

/// A FIFO queue backed by an array.
package struct Queue<Element: Sendable>: Sendable {
  private var elements: [Element] = []
  private var head = 0

  package init() {}

  package var isEmpty: Bool { head == elements.count }
  package var count: Int { elements.count - head }

  package mutating func append(_ element: Element) {
    elements.append(element)
  }

  package mutating func next() -> Element? {
    guard head < elements.count else { return nil }
    guard elements.count > 1 else { return elements.removeLast() }
    let element = elements[head]
    head += 1
    if head == elements.count {
      elements.removeAll(keepingCapacity: elements.capacity <= 16)
      head = 0
    } else if head >= 64, head * 2 > elements.count {
      elements.removeFirst(head)
      head = 0
    }
    return element
  }
}
