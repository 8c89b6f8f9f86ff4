import TestSupport
import GrapevineTesting
import Testing

/// Tests in-memory connections, using the two ends of a pipe.
struct MemoryConnectionTests {
  @Test func `data written at one end is read at the other in order, followed by end of stream`()
    async throws
  {
    let (local, remote) = try MemoryConnection.pipe()
    #expect(local.localAddress == nil && remote.remoteAddress == nil)
    try await local.write(text("Hello, "))
    try await local.write(text("world!"))
    #expect(try await remote.read(atMost: 3) == text("Hel"))
    local.close()
    #expect(try await remote.read() == text("lo, world!"))
    #expect(try await remote.read() == nil)
    #expect(try await remote.read() == nil)
  }

  @Test func `the two directions are independent`() async throws {
    let (local, remote) = try MemoryConnection.pipe()
    try await local.write(text("ping"))
    try await remote.write(text("pong"))
    #expect(try await local.read() == text("pong"))
    #expect(try await remote.read() == text("ping"))
    // An end never reads its own writes.
    try await local.write(text("mine"))
    #expect(await code { _ = try await local.read(timeout: .milliseconds(5)) } == .deadlineExceeded)
    remote.close()
  }

  @Test(arguments: [1, 2, 1_024]) func `a full buffer blocks the writer`(size: Int) async throws {
    let (local, remote) = try MemoryConnection.pipe(bufferSize: size)
    let bytes = [UInt8]((0..<size * 3).map { UInt8(truncatingIfNeeded: $0) })
    // The write fills the buffer exactly, and then times out.
    let error = await #expect(throws: MemoryNetworkError.self) {
      try await local.write(bytes, timeout: .milliseconds(20))
    }
    #expect(error?.code == .deadlineExceeded && error?.writtenCount == size)
    #expect(error?.description.contains("\(size) of \(size * 3) bytes") == true)
    #expect(try await remote.read() == Array(bytes.prefix(size)))
    // A blocked write continues as soon as the peer reads, and all of its data arrives.
    async let writing: Void = local.write(bytes)
    var read: [UInt8] = []
    while read.count < bytes.count {
      let piece = try #require(try await remote.read())
      #expect((1...size).contains(piece.count))
      read += piece
    }
    try await writing
    #expect(read == bytes)
  }

  @Test func `a megabyte passes through a one-kilobyte buffer`() async throws {
    let (local, remote) = try MemoryConnection.pipe()
    let bytes = [UInt8]((0..<1 << 20).map { UInt8(truncatingIfNeeded: $0 &* 31 &+ $0 >> 8) })
    async let writing: Void = {
      try await local.write(bytes)
      local.close()
    }()
    var read: [UInt8] = []
    while let piece = try await remote.read(atMost: 700) { read += piece }
    try await writing
    #expect(read == bytes)
  }

  @Test func `writing to a closed connection throws`() async throws {
    let (local, remote) = try MemoryConnection.pipe(bufferSize: 4)
    try await local.write(text("full"))
    async let blocked = code { try await local.write(text("more")) }
    remote.close()
    #expect(await blocked == .closed)
    #expect(await code { try await local.write(text("more")) } == .closed)
    // Closing twice is harmless.
    remote.close()
    #expect(await code { try await remote.write([1]) } == .closed)
    #expect(await code { _ = try await remote.read() } == .closed)
  }

  @Test func `closing an end fails its blocked reads and writes`() async throws {
    let (local, remote) = try MemoryConnection.pipe(bufferSize: 1)
    try await local.write([1])
    async let reading = code { _ = try await local.read() }
    async let writing = code { try await local.write([2]) }
    await waitUntilBlocked(local, readers: 1, writers: 1)
    local.close()
    #expect(await reading == .closed)
    #expect(await writing == .closed)
    #expect(try await remote.read() == [1])
  }

  @Test func `an end closes when it is deallocated`() async throws {
    var local: MemoryConnection?
    let remote: MemoryConnection
    (local, remote) = try MemoryConnection.pipe()
    try await local?.write([7])
    local = nil
    #expect(try await remote.read() == [7])
    #expect(try await remote.read() == nil)
  }

  @Test func `an expired deadline fails every call until it is changed`() async throws {
    let (local, remote) = try MemoryConnection.pipe()
    try await remote.write([1])
    local.readDeadline = .now
    local.writeDeadline = .now
    #expect(await code { _ = try await local.read() } == .deadlineExceeded)
    #expect(await code { try await local.write([1]) } == .deadlineExceeded)
    local.readDeadline = nil
    local.writeDeadline = .now + .seconds(3_600)
    #expect(local.readDeadline == nil && local.writeDeadline != nil)
    #expect(try await local.read() == [1])
    try await local.write([2])
    #expect(try await remote.read() == [2])
  }

  @Test func `a blocked call fails when its deadline passes or is set to now`() async throws {
    let (local, remote) = try MemoryConnection.pipe(bufferSize: 1)
    try await local.write([1])
    local.readDeadline = .now + .milliseconds(10)
    #expect(await code { _ = try await local.read() } == .deadlineExceeded)
    local.readDeadline = nil
    async let reading = code { _ = try await local.read() }
    async let writing = code { try await local.write([2]) }
    await waitUntilBlocked(local, readers: 1, writers: 1)
    local.readDeadline = .now
    #expect(await reading == .deadlineExceeded)
    // The read deadline doesn't affect the writer.
    local.writeDeadline = .now
    #expect(await writing == .deadlineExceeded)
    #expect(try await remote.read() == [1])
  }

  @Test func `a cancelled task stops waiting, and the next waiter proceeds`()
    async throws
  {
    let (local, remote) = try MemoryConnection.pipe(bufferSize: 1)
    let first = Task { await code { _ = try await local.read() } }
    await waitUntilBlocked(local, readers: 1)
    let second = Task { try await local.read() }
    await waitUntilBlocked(local, readers: 2)
    first.cancel()
    #expect(await first.value == .cancelled)
    try await remote.write([9])
    #expect(try await second.value == [9])
    let writer = Task { await code { try await local.write([1, 2]) } }
    await waitUntilBlocked(local, writers: 1)
    writer.cancel()
    #expect(await writer.value == .cancelled)
    let late = Task {
      withUnsafeCurrentTask { $0?.cancel() }
      return await code { _ = try await local.read() }
    }
    #expect(await late.value == .cancelled)
    remote.close()
  }

  @Test func `concurrent writes are not interleaved`() async throws {
    let (local, remote) = try MemoryConnection.pipe(bufferSize: 3)
    let all = await withTaskGroup(of: Void.self) { group in
      for writer in UInt8(1)...8 {
        group.addTask {
          try? await local.write([UInt8](repeating: writer, count: 50))
        }
      }
      var read: [UInt8] = []
      while read.count < 400, let piece = try? await remote.read() { read += piece }
      return read
    }
    var seen: [UInt8] = []
    for start in stride(from: 0, to: 400, by: 50) {
      let piece = all[start..<start + 50]
      #expect(Set(piece).count == 1)
      seen.append(all[start])
    }
    #expect(seen.sorted() == Array(1...8))
  }

  @Test func `a zero buffer size or read size throws, and an empty write sends nothing`()
    async throws
  {
    #expect(await code { _ = try MemoryConnection.pipe(bufferSize: 0) } == .invalidValue)
    let (local, remote) = try MemoryConnection.pipe()
    #expect(await code { _ = try await local.read(atMost: 0) } == .invalidValue)
    // An empty write returns immediately, and nothing arrives.
    try await remote.write([])
    #expect(await code { _ = try await local.read(timeout: .zero) } == .deadlineExceeded)
  }
}

/// Waits until the given numbers of reads and writes are blocked.
private func waitUntilBlocked(
  _ connection: MemoryConnection,
  readers: Int = 0,
  writers: Int = 0
) async {
  try? await eventually("they wait") {
    connection.readerCount == readers && connection.writerCount == writers
  }
}

func text(_ string: String) -> [UInt8] { Array(string.utf8) }

/// Runs `body` and returns the code of the error that it throws, if any.
func code(_ body: () async throws -> Void) async -> MemoryNetworkError.Code? {
  do {
    try await body()
    return nil
  } catch {
    return (error as? MemoryNetworkError)?.code
  }
}
