/// A FIFO queue of bytes.
package struct ByteQueue {
  private var bytes: [UInt8] = []
  /// The number of bytes at the front of `bytes` that were already consumed.
  private var readOffset = 0

  package init() {}

  package var count: Int { bytes.count - readOffset }

  package mutating func append(_ added: some Collection<UInt8>) {
    bytes.append(contentsOf: added)
  }

  /// Passes up to `limit` bytes from the front of the queue to `body`, then removes them.
  package mutating func consume<Result>(
    atMost limit: Int,
    _ body: (ArraySlice<UInt8>) -> Result
  ) -> Result {
    let end = readOffset + min(limit, count)
    let result = body(bytes[readOffset..<end])
    readOffset = end
    if readOffset == bytes.count {
      bytes.removeAll(keepingCapacity: true)
      readOffset = 0
    } else if readOffset > bytes.count / 2 {
      bytes.removeFirst(readOffset)
      readOffset = 0
    }
    return result
  }
}
