/// Tracks members whose advertised address appears to be wrong.
///
/// Either the member sends from another address and doesn't answer at the advertised one, or it
/// advertises this node's own address.
package struct AddressChecks: Sendable {
  private struct Check: Sendable {
    let key: MemberKey
    let endpoint: Endpoint
    var pingCount = 0
    var nextPingAt: Instant
    var sequences: [SequenceNumber] = []
    /// Whether the check is over, because the member has answered.
    var isFinished = false
    var isReported: Bool = false
  }

  package enum Action: Sendable {
    case wait
    case ping
    case report
  }

  private var checks: [Check] = []
  private var sharingOwnAddress: [MemberKey] = []
  private var reported: [MemberKey] = []

  /// The maximum number of concurrent checks; the oldest is dropped first.
  package static let limit = 64
  /// The number of unanswered pings after which an address counts as wrong.
  package static let pingLimit = 8
  /// The number of intervals between scans for members that advertise this node's address.
  package static let scanPeriod: UInt64 = 16
  /// The number of intervals between the pings that show whether a reported address works again.
  package static let recheckPeriod: Int = 16

  package init() {}

  package var count: Int { checks.count }

  /// Handles a packet from an unexpected source address, and returns the action to take.
  ///
  /// The advertised address is pinged once per interval, and more rarely after its report.
  package mutating func handleMismatch(
    _ key: MemberKey,
    _ endpoint: Endpoint,
    now: Instant,
    interval: TimeAmount
  ) -> Action {
    guard let index = checks.firstIndex(where: { $0.key == key && $0.endpoint == endpoint }) else {
      checks.removeAll { $0.key == key }
      if checks.count == Self.limit { checks.removeFirst() }
      checks.append(Check(key: key, endpoint: endpoint, nextPingAt: now.advanced(by: interval)))
      return .ping
    }
    guard !checks[index].isFinished, now >= checks[index].nextPingAt else { return .wait }
    let hasFailed = checks[index].pingCount >= Self.pingLimit
    let wasReported = isUnreachable(key, now: now, interval: interval)
    checks[index].nextPingAt = now.advanced(by: (hasFailed ? Self.recheckPeriod : 1) * interval)
    checks[index].isReported = hasFailed
    return hasFailed && !wasReported ? .report : .ping
  }

  /// Returns whether a reported member is still heard, and still doesn't answer.
  package func isUnreachable(_ key: MemberKey, now: Instant, interval: TimeAmount) -> Bool {
    checks.contains {
      $0.key == key && $0.isReported && !$0.isFinished
        && now.since($0.nextPingAt) < 4 * Self.recheckPeriod * interval
    }
  }

  package mutating func recordPing(_ key: MemberKey, _ sequence: SequenceNumber) {
    guard let index = checks.firstIndex(where: { $0.key == key }) else { return }
    checks[index].pingCount += 1
    checks[index].sequences = checks[index].sequences.suffix(Self.pingLimit - 1) + [sequence]
  }

  /// Records an ack to a ping of the advertised address, which ends the check.
  package mutating func recordAck(_ sequence: SequenceNumber, from key: MemberKey) {
    guard !checks.isEmpty, let index = checks.firstIndex(where: { $0.key == key }),
      checks[index].sequences.contains(sequence)
    else { return }
    checks[index].isFinished = true
    checks[index].sequences = []
  }

  /// Records which members advertise this node's address, and returns the ones to report.
  ///
  /// A member is reported once, after it appears in two consecutive scans.
  package mutating func recordScan(_ keys: [MemberKey]) -> [MemberKey] {
    let confirmed = keys.filter { sharingOwnAddress.contains($0) && !reported.contains($0) }
    sharingOwnAddress = keys
    reported = reported.filter { keys.contains($0) } + confirmed
    return confirmed
  }
}
