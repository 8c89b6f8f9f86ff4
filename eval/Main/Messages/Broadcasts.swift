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
    private(set) var wrongCount = 0
    /// Milliseconds until the last listener received it, for each fully delivered message.
    private(set) var latencies: [Double] = []
    /// For each listener, the lowest message number that it may still receive.
    private var expected: [Int]
    private var underWay: [Int: (begin: Instant, lackingCount: Int)] = [:]

    init(listenerCount: Int) { expected = Array(repeating: 0, count: listenerCount) }

    var missingCount: Int { sentCount * expected.count - deliveryCount }

    /// Records that a message is being sent, and returns its number.
    mutating func send(at now: Instant) -> Int {
      underWay[sentCount] = (now, expected.count)
      defer { sentCount += 1 }
      return sentCount
    }

    /// Records a delivery to `listener`, where `number` is nil for a corrupted message.
    mutating func receive(_ number: Int?, by listener: Int, at now: Instant) {
      guard let number, number >= expected[listener], let (begin, lacking) = underWay[number]
      else { return wrongCount += 1 }
      expected[listener] = number + 1
      deliveryCount += 1
      underWay[number] = lacking == 1 ? nil : (begin, lacking - 1)
      if lacking == 1 { latencies.append(now.passed(since: begin).milliseconds) }
    }
  }

  let topic: String
  let ledger: Locked<Ledger>
  private let sender: Node
  /// The payload bytes that follow the 8-byte message number.
  private let filling: [UInt8]
  private let tokens: [WatchToken]
  private let isStopped = Locked(false)

  init(_ topic: String, size: Int, from sender: Node, to listeners: [Node]) throws {
    let ledger = Locked(Ledger(listenerCount: listeners.count))
    let filling = (8..<size).map { UInt8($0 % 251) }
    (self.topic, self.ledger, self.sender, self.filling) = (topic, ledger, sender, filling)
    tokens = try listeners.enumerated().map { index, node in
      try node.receive(topic) { message in
        let isWhole = message.payload.dropFirst(8) == filling[...]
        let number = isWhole ? message.payload.prefix(8).reduce(0) { $0 << 8 | Int($1) } : nil
        ledger.withLock { $0.receive(number, by: index, at: MachineClock.now) }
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
      let number = ledger.withLock { $0.send(at: MachineClock.now) }
      let payload = (0..<8).map { UInt8(truncatingIfNeeded: number >> (56 - 8 * $0)) } + filling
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
