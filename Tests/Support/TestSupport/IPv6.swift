import GrapevineCore
import GrapevineTransport
public import Testing

/// Whether to run the tests that need the address `::1`, which many containers lack.
///
/// With `SLOW=1` or `FULL=1` they always run.
public let testsIPv6: Bool = {
  if runsSlowTests || (try? DatagramSocket(bind: Endpoint(ipv6: 0, 1, port: 0))) != nil {
    return true
  }
  print("Left out the tests of IPv6: they run on a machine that has the address ::1.")
  return false
}()

extension Trait where Self == ConditionTrait {
  /// Runs only if ``testsIPv6``.
  public static var ipv6: Self { .enabled(if: testsIPv6, "it needs the address ::1") }
}
