internal import EvalScenarios
internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineTransport

/// Sends numbered broadcasts from one node on one topic, and tracks their delivery to listeners.
final class Broadcasts: Sendable {
  /// Checks that each listener receives every message once and in order, and records latencies.
  struct Ledger {
    private(set) var sentCount = 0
    private(set) var deliveryCount = 0
    /// The number of messages that arrived twice, out of order, or corrupted.
    private(set) var invalidCount = 0
    /// For each fully delivered message, the milliseconds until the last listener received it.
    private(set) var latencies: [Double] = []
    /// For each listener, the lowest message number that it may still receive.
    private var expected: [Int]
    private var inFlight: [Int: (begin: Instant, lackingCount: Int)] = [:]

    init(listenerCount: Int) { expected = Array(repeating: 0, count: listenerCount) }

    var missingCount: Int { sentCount * expected.count - deliveryCount }

    /// Records that a message is being sent, and returns its number.
    mutating func recordSend(at now: Instant) -> Int {
      inFlight[sentCount] = (now, expected.count)
      defer { sentCount += 1 }
      return sentCount
    }

    /// Records a delivery to `listener`, where `number` is nil for a corrupted message.
    mutating func recordDelivery(_ number: Int?, by listener: Int, at now: Instant) {
      guard let number, number >= expected[listener], let (begin, remaining) = inFlight[number]
      else { return invalidCount += 1 }
      expected[listener] = number + 1
      deliveryCount += 1
      inFlight[number] = remaining == 1 ? nil : (begin, remaining - 1)
      if remaining == 1 { latencies.append(now.duration(since: begin).milliseconds) }
    }
  }

  let topic: String
  let ledger: Locked<Ledger>
  private let sender: Node
  /// The payload bytes that follow the 8-byte message number.
  private let padding: [UInt8]
  private let tokens: [WatchToken]
  private let isStopped = Locked(false)

  init(_ topic: String, size: Int, from sender: Node, to listeners: [Node]) throws {
    let ledger = Locked(Ledger(listenerCount: listeners.count))
    let padding = (8..<size).map { UInt8($0 % 251) }
    (self.topic, self.ledger, self.sender, self.padding) = (topic, ledger, sender, padding)
    tokens = try listeners.enumerated().map { index, node in
      try node.receive(topic) { message in
        let isIntact = message.payload.dropFirst(8) == padding[...]
        let number = isIntact ? message.payload.prefix(8).reduce(0) { $0 << 8 | Int($1) } : nil
        ledger.withLock { $0.recordDelivery(number, by: index, at: MachineClock.now) }
      }
    }
  }

  deinit {
    for token in tokens { token.cancel() }
  }

  /// Sends `count` messages at `rate` per second, or as fast as the node accepts them if `rate` is
  /// nil.
  ///
  /// Returns early after ``stop()``.
  func send(_ count: Int, rate: Int? = nil, timeout: Duration) async throws {
    let begin = ContinuousClock.now
    for index in 0..<count {
      guard !isStopped.withLock({ $0 }) else { return }
      let number = ledger.withLock { $0.recordSend(at: MachineClock.now) }
      let payload = (0..<8).map { UInt8(truncatingIfNeeded: number >> (56 - 8 * $0)) } + padding
      try await sender.broadcast(topic, payload, timeout: timeout)
      if let rate, case let due = begin + .seconds(index + 1) / rate, due > .now {
        try await Task.sleep(until: due)
      } else if index % 256 == 255 {
        // Yield, because the listeners share the same small thread pool.
        await Task.yield()
      }
    }
  }

  func stop() { isStopped.withLock { $0 = true } }
}
