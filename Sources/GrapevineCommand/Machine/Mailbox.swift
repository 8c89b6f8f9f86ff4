internal import Glibc
internal import GrapevineCommandLine

/// Messages from any thread to the one that reads them, which can wait for its files at the same
/// time.
///
/// They go through a pipe, which is the queue and its limit: by default 8,192 messages wait.
final class Mailbox<Message: Sendable>: Sendable {
  /// What is readable when there is a message.
  let readEnd: CInt
  private let writeEnd: CInt

  /// What goes through the pipe: the address of a message.
  private typealias Letter = UnsafeMutablePointer<Message>

  /// Opens the pipe.
  ///
  /// - Throws: ``CommandError`` if the system has none to give.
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
    while take() != nil {}
    close(readEnd)
    close(writeEnd)
  }

  /// Adds a message from a task, which may have to wait for room.
  func send(_ message: Message) async {
    while !postIfRoom(message) { try? await Task.sleep(for: .milliseconds(10)) }
  }

  /// Adds a message; false if there is no room for it.
  @discardableResult
  func postIfRoom(_ message: Message) -> Bool {
    var letter = Letter.allocate(capacity: 1)
    letter.initialize(to: message)
    // A pipe takes so few bytes as a whole or not at all.
    let isPosted = write(writeEnd, &letter, MemoryLayout<Letter>.size) > 0
    if !isPosted { letter.deinitialize(count: 1).deallocate() }
    return isPosted
  }

  /// The next message; nil if there is none.
  func take() -> Message? {
    var letter: Letter?
    guard read(readEnd, &letter, MemoryLayout<Letter>.size) > 0 else { return nil }
    defer { letter?.deallocate() }
    return letter?.move()
  }
}
