/// Tracks members whose advertised address appears to be wrong.
///
/// Either the member sends from another address and doesn't answer at the advertised one, or it
/// advertises this node's own address.
package struct AddressDoubts: Sendable {
  private struct Doubt: Sendable {
    let key: MemberKey
    let endpoint: Endpoint
    var askedCount = 0
    var askAt: Instant
    var sequences: [SequenceNumber] = []
    /// Whether the check is over, because the member answered or was reported as unreachable.
    var isSettled = false
  }

  package enum Step: Sendable {
    case nothing
    case ask
    case tell
  }

  private var doubts: [Doubt] = []
  private var sharing: [MemberKey] = []
  private var told: [MemberKey] = []

  /// The maximum number of concurrent checks; the oldest is dropped first.
  package static let limit = 64
  /// The number of unanswered pings after which an address counts as wrong.
  package static let askLimit = 8
  /// The number of intervals between scans for members that advertise this node's address.
  package static let sharingPause: UInt64 = 16

  package init() {}

  package var count: Int { doubts.count }

  /// Handles a packet from an unexpected source address, and returns the action to take.
  ///
  /// The advertised address is pinged once per interval, until it answers or `pingLimit` is
  /// reached.
  package mutating func note(
    _ key: MemberKey,
    _ endpoint: Endpoint,
    now: Instant,
    interval: UInt64
  ) -> Step {
    guard let index = doubts.firstIndex(where: { $0.key == key && $0.endpoint == endpoint }) else {
      doubts.removeAll { $0.key == key }
      if doubts.count == Self.limit { doubts.removeFirst() }
      doubts.append(Doubt(key: key, endpoint: endpoint, askAt: now.advanced(by: interval)))
      return .ask
    }
    guard !doubts[index].isSettled, now >= doubts[index].askAt else { return .nothing }
    doubts[index].askAt = now.advanced(by: interval)
    guard doubts[index].askedCount >= Self.askLimit else { return .ask }
    doubts[index].isSettled = true
    return .tell
  }

  package mutating func noteAsked(_ key: MemberKey, _ sequence: SequenceNumber) {
    guard let index = doubts.firstIndex(where: { $0.key == key }) else { return }
    doubts[index].askedCount += 1
    doubts[index].sequences.append(sequence)
  }

  /// Records an ack to a ping of the advertised address, which ends the check.
  package mutating func noteAnswered(_ sequence: SequenceNumber, by key: MemberKey) {
    guard !doubts.isEmpty, let index = doubts.firstIndex(where: { $0.key == key }),
      doubts[index].sequences.contains(sequence)
    else { return }
    doubts[index].isSettled = true
    doubts[index].sequences = []
  }

  /// Records which members advertise this node's address, and returns the ones to report.
  ///
  /// A member is reported once, after it appears in two consecutive scans.
  package mutating func noteSharing(_ keys: [MemberKey]) -> [MemberKey] {
    let lasting = keys.filter { sharing.contains($0) && !told.contains($0) }
    sharing = keys
    told = told.filter { keys.contains($0) } + lasting
    return lasting
  }
}
