import Glibc
import GrapevineTransport

/// Maps failed system calls to node errors.
extension NodeError {
  /// Wraps a failed system call; `value` is the user input that led to the call.
  init(_ error: SystemError, value: String) {
    let code: Code =
      switch error.code {
      case EADDRINUSE: .addressInUse
      case EADDRNOTAVAIL: .addressUnavailable
      case EACCES, EPERM: .permissionDenied
      default: .systemFailure
      }
    self.init(code, value: value, reason: error.description, cause: error)
  }
}
