internal import Glibc
internal import GrapevineCommandLine

/// A message queue with any number of writer threads and one reader.
///
/// The queue is a pipe, so the reader can poll it together with other descriptors. The pipe's
/// capacity limits the queue to 8,192 messages by default.
final class Mailbox<Message: Sendable>: Sendable {
  /// The descriptor that is readable while a message is queued.
  let readEnd: CInt
  private let writeEnd: CInt

  /// A pointer to a heap-allocated message; only the pointer is written to the pipe.
  private typealias MessagePointer = UnsafeMutablePointer<Message>

  /// Opens the pipe.
  ///
  /// - Throws: ``CommandError`` if the system can't create a pipe.
  init() throws {
    var ends: [CInt] = [-1, -1]
    guard pipe(&ends) == 0 else { throw CommandError("can't open a pipe") }
    readEnd = ends[0]
    writeEnd = ends[1]
    for end in ends {
      _ = fcntl(end, F_SETFD, FD_CLOEXEC)
      _ = fcntl(end, F_SETFL, O_NONBLOCK)
    }
  }

  deinit {
    while tryReceive() != nil {}
    close(readEnd)
    close(writeEnd)
  }

  /// Enqueues a message, suspending while the pipe is full.
  func send(_ message: Message) async {
    while !trySend(message) { try? await Task.sleep(for: .milliseconds(10)) }
  }

  /// Enqueues a message without waiting; returns false if the pipe is full.
  @discardableResult
  func trySend(_ message: Message) -> Bool {
    var pointer = MessagePointer.allocate(capacity: 1)
    pointer.initialize(to: message)
    // A pipe write this small is atomic.
    let isSent = write(writeEnd, &pointer, MemoryLayout<MessagePointer>.size) > 0
    if !isSent { pointer.deinitialize(count: 1).deallocate() }
    return isSent
  }

  /// Removes and returns the next message; nil if the queue is empty.
  func tryReceive() -> Message? {
    var pointer: MessagePointer?
    guard read(readEnd, &pointer, MemoryLayout<MessagePointer>.size) > 0 else { return nil }
    defer { pointer?.deallocate() }
    return pointer?.move()
  }
}
