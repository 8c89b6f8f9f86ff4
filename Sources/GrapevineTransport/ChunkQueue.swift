internal import Glibc

/// A stream's send queue: byte chunks in FIFO order, of which the first may be partly sent.
struct ChunkQueue {
  /// The maximum number of chunks per system call; this many full frames exceed 256 KiB.
  private static let vectorLimit = 16

  private var chunks: [[UInt8]] = []
  /// The index of the first unsent chunk; earlier chunks are empty and are removed lazily.
  private var firstIndex = 0
  /// The number of bytes of the first chunk that were already sent.
  private var firstOffset = 0
  /// The total number of unsent bytes.
  private(set) var byteCount = 0

  /// The number of chunks that still have unsent bytes.
  var chunkCount: Int { chunks.count - firstIndex }
}

extension ChunkQueue {
  /// Appends a chunk, unless it is empty.
  mutating func append(_ chunk: [UInt8]) {
    guard !chunk.isEmpty else { return }
    chunks.append(chunk)
    byteCount += chunk.count
  }

  /// Removes `count` bytes from the front of the queue.
  mutating func removeFirst(_ count: Int) {
    precondition(count <= byteCount, "removed \(count) bytes of \(byteCount)")
    byteCount -= count
    var remaining = count
    while remaining > 0 {
      let unsentInChunk = chunks[firstIndex].count - firstOffset
      guard remaining >= unsentInChunk else {
        firstOffset += remaining
        break
      }
      remaining -= unsentInChunk
      chunks[firstIndex] = []
      firstIndex += 1
      firstOffset = 0
    }
    guard firstIndex == chunks.count || firstIndex >= 64 else { return }
    chunks.removeFirst(firstIndex)
    firstIndex = 0
  }

  /// Calls `body` with I/O vectors for the first chunks and with their total size in bytes.
  func withIOVectors<Result, Failure: Error>(
    _ body: (UnsafeMutableBufferPointer<iovec>, Int) throws(Failure) -> Result
  ) throws(Failure) -> Result {
    var vectors: [iovec] = []
    vectors.reserveCapacity(Self.vectorLimit)
    return try withIOVectors(from: firstIndex, offset: firstOffset, size: 0, &vectors, body)
  }

  /// Appends one chunk's I/O vector, then recurses while that chunk's pointer is still valid.
  private func withIOVectors<Result, Failure: Error>(
    from index: Int,
    offset: Int,
    size: Int,
    _ vectors: inout [iovec],
    _ body: (UnsafeMutableBufferPointer<iovec>, Int) throws(Failure) -> Result
  ) throws(Failure) -> Result {
    guard index < chunks.count, vectors.count < Self.vectorLimit else {
      return try vectors.withUnsafeMutableBufferPointer { (buffer) throws(Failure) in
        try body(buffer, size)
      }
    }
    return try chunks[index].withUnsafeBufferPointer { (bytes) throws(Failure) in
      let piece = UnsafeRawBufferPointer(bytes)[offset...]
      let start = UnsafeRawBufferPointer(rebasing: piece).baseAddress
      vectors.append(
        iovec(iov_base: UnsafeMutableRawPointer(mutating: start), iov_len: piece.count)
      )
      return try withIOVectors(
        from: index + 1,
        offset: 0,
        size: size + piece.count,
        &vectors,
        body
      )
    }
  }
}
