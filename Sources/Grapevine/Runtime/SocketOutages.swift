internal import GrapevineCore
internal import GrapevineTransport

/// Tracks failures and retry times of a node's UDP socket and TCP listener.
struct SocketOutages {
  /// Identifies one of the two sockets.
  enum Role {
    case datagrams
    case listener
  }

  struct Outage {
    /// The number of consecutive times that the socket was ready but returned an error or no data.
    var failureCount = 0
    /// The time of the next retry; `never` while the socket works.
    var nextAttempt = Instant.never
    /// The earliest time allowed for the next retry, which limits the retry rate.
    var earliestAttempt = Instant.zero
    /// The error that began the outage; nil once the delegate has been notified.
    var error: SystemError?
  }

  private var datagrams = Outage()
  private var listener = Outage()
  /// The `sendsAfterShutdown` counter at the last check; an increase means new failures.
  var lastShutdownSendCount = 0

  subscript(_ role: Role) -> Outage {
    get { role == .datagrams ? datagrams : listener }
    set { if role == .datagrams { datagrams = newValue } else { listener = newValue } }
  }

  /// The earliest retry time of either socket.
  var nextAttempt: Instant { min(datagrams.nextAttempt, listener.nextAttempt) }
}
