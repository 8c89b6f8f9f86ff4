/// The result of trying to reach a member by packet, by stream and through other members.
public struct Reachability: Sendable, Hashable {
  /// The member that was tried.
  public let id: MemberID
  /// The round-trip time of a ping; nil if no answer came in time.
  public internal(set) var packets: Duration?
  /// The time to open a stream and get the member's answer on it; nil if the attempt failed.
  public internal(set) var stream: Duration?
  /// The members that were asked for an indirect probe.
  public internal(set) var relays: [MemberID]
  /// The relays that reached the member.
  public internal(set) var reachedBy: [MemberID] = []
  /// The time since the last packet from the member; nil if there was none.
  ///
  /// If this is short and ``packets`` is nil, the member's packets reach this node, but this node's
  /// packets don't reach the member.
  public internal(set) var silence: Duration?

  /// Whether the member answered both a packet and a stream.
  public var isFull: Bool { packets != nil && stream != nil }
}

extension Reachability: CustomStringConvertible {
  /// The result on one line, such as `web-2#7: packets 1.2 ms, stream none, reached by 2 of 3
  /// relays, heard 8.0 ms ago`.
  public var description: String {
    func text(_ duration: Duration?) -> String {
      guard let duration else { return "none" }
      let tenths = duration / .microseconds(100)
      return "\(Int(tenths) / 10).\(Int(tenths) % 10) ms"
    }
    let heard = silence.map { "heard \(text($0)) ago" } ?? "never heard"
    return "\(id): packets \(text(packets)), stream \(text(stream)), reached by "
      + "\(reachedBy.count) of \(relays.count) relays, \(heard)"
  }
}

package struct ReachabilityTicket: Hashable, Sendable {
  package let rawValue: UInt64
}

/// A pending attempt to reach a member by packet, by stream and through relays.
package struct ReachabilityCheck: Sendable {
  let ticket: ReachabilityTicket
  let key: MemberKey
  let sequence: SequenceNumber
  let startedAt: Instant
  let deadline: Instant
  var stream: StreamID?
  var result: Reachability

  /// Whether the ping, the stream and all indirect probes have succeeded.
  var isComplete: Bool {
    result.isFull && result.reachedBy.count == result.relays.count
  }
}
