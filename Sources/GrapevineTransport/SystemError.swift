internal import Glibc

/// A failed system call: the operation and its `errno`.
package struct SystemError: Error, Hashable, Sendable {
  /// The error number, such as `EADDRINUSE`.
  package let code: Int32
  /// The operation that failed, such as `bind 127.0.0.1:7000`.
  package let operation: String

  package init(code: Int32, operation: String) {
    self.code = code
    self.operation = operation
  }
}

extension SystemError: CustomStringConvertible {
  /// The error as `bind 127.0.0.1:7000: Address already in use (98)`.
  package var description: String {
    // glibc's `strerror` is thread-safe: it returns a constant or a thread-local buffer.
    "\(operation): \(String(cString: strerror(code))) (\(code))"
  }
}

extension SystemError {
  /// Whether the process or the system has temporarily run out of descriptors or memory.
  package var isExhaustion: Bool {
    switch code {
    case EMFILE, ENFILE, ENOBUFS, ENOMEM, ENOSPC: true
    default: false
    }
  }

  /// Whether the system call itself may be unsupported or blocked by a seccomp filter.
  var isCallRejected: Bool { code == ENOSYS || code == EPERM || code == EACCES }

  /// Returns the same error with a more specific description of the operation.
  func withOperation(_ operation: String) -> SystemError {
    SystemError(code: code, operation: operation)
  }
}
