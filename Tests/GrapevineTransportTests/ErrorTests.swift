import Glibc
import GrapevineCore
import GrapevineTransport
import Testing

/// Tests how system call errors are classified; the fault tests show that they really occur.
@Suite struct ErrorTests {
  @Test func `A datagram that was not sent is counted by reason`() {
    let counters: [(codes: [CInt], counter: WritableKeyPath<TransportMetrics, Int>)] = [
      ([ENOBUFS, ENOMEM], \.sendsWithoutMemory),
      ([ECONNREFUSED], \.sendsRefused),
      (
        [ENETUNREACH, EHOSTUNREACH, ENETDOWN, EHOSTDOWN, EADDRNOTAVAIL, EINVAL],
        \.sendsUnreachable
      ),
      ([EMSGSIZE], \.sendsTooLarge),
      ([EPERM, EACCES], \.sendsForbidden),
      ([EIO], \.sendsFailedOtherwise),
    ]
    for (codes, counter) in counters {
      for code in codes {
        var metrics = TransportMetrics()
        metrics.countFailedSend(SystemError(code: code, operation: "sendmmsg"))
        var expected = TransportMetrics()
        expected[keyPath: counter] = 1
        #expect(metrics == expected, "\(code)")
      }
    }
  }

  @Test(arguments: [
    (ECONNREFUSED, StreamClosure.refused),
    (ETIMEDOUT, .timedOut),
    (ENETUNREACH, .unreachable),
    (EHOSTUNREACH, .unreachable),
    (ENETDOWN, .unreachable),
    (EPERM, .unreachable),
    (EACCES, .unreachable),
    (EMFILE, .exhausted),
    (ENFILE, .exhausted),
    (ENOBUFS, .exhausted),
    (ECONNRESET, .reset),
    (EPIPE, .reset),
  ])
  func `A stream's error code maps to the matching close reason`(code: CInt, closure: StreamClosure)
  {
    #expect(StreamClosure(SystemError(code: code, operation: "connect")) == closure)
  }
}
