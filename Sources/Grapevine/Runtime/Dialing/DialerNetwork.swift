import GrapevineCore
import GrapevineTransport

/// Replaces a node's sockets when its streams go over the program's own transport.
///
/// The node's listener retains this object. Once the listener closes, the backlog refuses new
/// streams.
final class DialerNetwork: SubstituteNetwork, SubstituteListener {
  /// How long a dial must have hung to be logged; a probe gives up much sooner.
  private static let hangTime: Duration = .seconds(5)

  private struct NoAnswer: Error, CustomStringConvertible {
    var description: String { "the server didn't answer in time" }
  }

  let stallWatch: StallWatch
  /// Where the dials run; nil for Swift's task pool.
  private let executor: (any TaskExecutor)?
  /// Inbound streams from the program's server that the event loop has not accepted yet.
  let backlog: MemoryBacklog
  private let signal: MemorySignal
  private let dialer: any StreamDialer
  private let log: NodeLog
  private let failures = Locked(DialFailures())

  init(_ dialer: any StreamDialer, at endpoint: Endpoint, interval: Duration, log: NodeLog)
    throws(SystemError)
  {
    self.dialer = dialer
    self.log = log
    executor = (dialer as? any BuiltInDialer)?.executor
    stallWatch = StallWatch(interval: interval, dialerExecutor: executor, log: log)
    signal = try MemorySignal()
    backlog = MemoryBacklog(endpoint: endpoint, capacity: StreamBridge.capacity, signal: signal)
  }

  deinit {
    backlog.close()
  }

  func bind(_ endpoint: Endpoint) throws(SystemError) -> PortPair {
    PortPair(listener: StreamListener(self, try signal.makeDescriptor(), boundTo: endpoint))
  }

  func accept() throws(SystemError) -> (connection: StreamConnection, source: Endpoint)? {
    try backlog.accept()
  }

  /// Starts a dial, and returns its connection.
  ///
  /// With a user's dialer, the connection is established at once, and closes if the dial fails.
  func connect(to address: Endpoint) throws(SystemError) -> StreamConnection {
    let signal = try MemorySignal()
    let descriptor = try signal.makeDescriptor()
    let bridge = StreamBridge(nodeIs: .opener, addresses: (backlog.endpoint, address))
    if !(dialer is any BuiltInDialer) { bridge.pipe.enqueue(capacity: StreamBridge.capacity) }
    let end = MemoryEnd(bridge.pipe, .opener)
    end.attach(signal)
    Task(executorPreference: executor) { [dialer, failures, log] in
      do {
        let hangsAt = MonotonicClock.now() + Self.hangTime
        try await bridge.dial(address, with: dialer)
        if !bridge.hasResponse, MonotonicClock.now() >= hangsAt { throw NoAnswer() }
      } catch {
        if !bridge.hasResponse { Self.report(error, at: address, failures, log) }
      }
      if bridge.hasResponse { failures.withLock { $0.forget(address) } }
    }
    return StreamConnection(end, descriptor, target: address)
  }

  private static func report(
    _ error: any Error,
    at address: Endpoint,
    _ failures: Locked<DialFailures>,
    _ log: NodeLog
  ) {
    let cause = "could not open a stream: \(error)".shortened(to: MemberReport.textLimit)
    log.problems.record(Problem(.dial, "\(address)", cause: cause), .repeated) { engine, _ in
      engine.hasLiveMember(at: address)
    }
    guard let reason = failures.withLock({ $0.record(error, at: address) }) else { return }
    log.write(.warning, "could not open a stream", ["address": "\(address)", "reason": reason])
  }
}
