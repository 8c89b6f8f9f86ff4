public import Grapevine
import GrapevineTransport

/// Checks that a ``/Grapevine/StreamDialer`` and its server meet a node's requirements for streams.
///
/// The requirements are:
///
/// - Bytes arrive promptly and in order.
/// - Each side sees the other side close.
/// - A slow reader applies backpressure only to its own stream.
/// - A dial that is cancelled or fails doesn't hang.
///
/// - Parameters:
///   - dialer: The client half of your transport.
///   - timeout: How long each check may take.
///   - withServer: A closure that starts your server, calls `runChecks` with the server's address,
///     and stops the server before returning. The server must pass its streams to `acceptor`.
/// - Throws: ``TransportCheckError`` for the first failed check, or the error from `withServer`.
public func checkTransport(
  _ dialer: some StreamDialer,
  timeout: Duration = .seconds(30),
  withServer: (_ acceptor: any StreamAcceptor, _ runChecks: TransportChecks) async throws -> Void
) async throws {
  let checks = TransportChecks(dialer: dialer, timeout: timeout)
  try await withServer(checks.acceptor, checks)
  try await checks.finish()
}

/// The checks of ``checkTransport(_:timeout:withServer:)``, as an object that you call.
public final class TransportChecks: Sendable {
  let acceptor = TestAcceptor()
  private let dialer: any StreamDialer
  private let timeout: Duration
  private let checkedAddress = Locked<Endpoint?>(nil)

  init(dialer: any StreamDialer, timeout: Duration) {
    self.dialer = dialer
    self.timeout = timeout
  }

  /// Runs the checks against the server at `address`.
  ///
  /// - Throws: ``TransportCheckError`` for the first check that fails.
  public func callAsFunction(_ address: Endpoint) async throws {
    let link = TransportLink(dialer: dialer, address: address, acceptor: acceptor)
    for rule in TransportRule.all { try await check(rule, on: link) }
    checkedAddress.withLock { $0 = address }
  }

  /// Runs the check that needs a stopped server.
  func finish() async throws {
    guard let address = checkedAddress.withLock({ $0 }) else {
      throw TransportCheckError(rule: "withServer calls runChecks", finding: "it didn't")
    }
    try await check(
      .stoppedServer,
      on: TransportLink(dialer: dialer, address: address, acceptor: acceptor)
    )
  }

  /// Runs a check in an unstructured task, because a faulty transport may ignore cancellation.
  private func check(_ rule: TransportRule, on link: TransportLink) async throws {
    let (outcomes, report) = AsyncStream<String?>.makeStream()
    let tasks = [
      Task {
        do {
          try await rule.check(link)
          report.yield(nil)
        } catch {
          report.yield("\(error)")
        }
      },
      Task { [timeout] in
        try? await Task.sleep(for: timeout.clamped)
        report.yield("it didn't happen within \(timeout)")
      },
    ]
    defer { for task in tasks { task.cancel() } }
    for await finding in outcomes {
      guard let finding else { return }
      throw TransportCheckError(rule: rule.text, finding: finding)
    }
    throw CancellationError()
  }
}

/// Why a transport failed ``checkTransport(_:timeout:withServer:)``.
public struct TransportCheckError: Error, CustomStringConvertible {
  /// The requirement that the transport violated.
  public let rule: String
  /// What happened instead.
  public let finding: String

  /// The rule and the finding.
  public var description: String { "the transport breaks the rule “\(rule)”: \(finding)" }
}
