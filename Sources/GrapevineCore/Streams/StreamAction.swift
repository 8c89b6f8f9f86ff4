/// A stream as the engine and its driver both name it.
package struct StreamID: Hashable, Comparable, Sendable {
  package let rawValue: UInt64

  package init(rawValue: UInt64) {
    self.rawValue = rawValue
  }

  package static func < (first: StreamID, second: StreamID) -> Bool {
    first.rawValue < second.rawValue
  }
}

/// What the engine asks of its driver about streams; to be carried out in order.
package enum StreamAction: Sendable, Hashable {
  /// Connect; then call `streamOpened`, or `streamClosed` with the reason.
  case open(StreamID, Endpoint)
  /// Queue the bytes; call `streamWrote` as the socket takes them.
  case send(StreamID, [UInt8])
  /// Send what is queued, then end the connection; nothing more is reported about it.
  case finish(StreamID)
  /// End the connection at once and forget what is queued; nothing more is reported about it.
  case abort(StreamID)
  /// Expect the connection to stay open for good; close it as `exhausted` if descriptors are short.
  case keep(StreamID)
}

/// Why a stream ended that the engine did not end itself.
package enum StreamClosure: Sendable, Hashable {
  /// The peer ended it in order.
  case ended
  /// Nobody listens there.
  case refused
  /// There is no way to the address.
  case unreachable
  /// The system gave up waiting.
  case timedOut
  /// The peer, or the system, broke it off.
  case reset
  /// The system has no descriptor or memory for it.
  case exhausted
}

/// The number of one request to join, by which its outcome is found.
package struct JoinTicket: Hashable, Comparable, Sendable {
  package let rawValue: UInt64

  package init(rawValue: UInt64) {
    self.rawValue = rawValue
  }

  package static func < (first: JoinTicket, second: JoinTicket) -> Bool {
    first.rawValue < second.rawValue
  }
}

/// The number of one request to see a version spread, by which its outcome is found.
package struct SpreadTicket: Hashable, Comparable, Sendable {
  package let rawValue: UInt64

  package init(rawValue: UInt64) {
    self.rawValue = rawValue
  }

  package static func < (first: SpreadTicket, second: SpreadTicket) -> Bool {
    first.rawValue < second.rawValue
  }
}

/// Why an address could not be joined.
public enum JoinFailure: Error, Sendable, Hashable {
  /// No process listens at the address.
  case refused
  /// There is no route to the address.
  case unreachable
  /// No answer, or an incomplete one, came within ``GossipConfiguration/streamTimeout``.
  case timedOut
  /// The connection ended before the exchange was complete.
  case interrupted
  /// The answer was not in this protocol.
  case notGrapevine
  /// The other node belongs to a cluster with another label.
  case wrongLabel
  /// The two nodes have no protocol version in common.
  case versionMismatch(lowest: Int, highest: Int)
  /// The other node stayed busy, this node has too many joins in progress, or one of them has no
  /// room for another member.
  case busy
  /// A live member already has this node's name.
  case nameTaken(by: MemberID, at: Endpoint)
  /// This node left or was closed in the meantime.
  case closed
}

extension JoinFailure: CustomStringConvertible {
  /// The reason in words.
  public var description: String {
    switch self {
    case .refused: "nothing listens there"
    case .unreachable: "there is no route to it"
    case .timedOut: "it did not answer in time"
    case .interrupted: "the connection broke off"
    case .notGrapevine: "what answers there does not speak this protocol"
    case .wrongLabel: "it belongs to a cluster with another label"
    case .versionMismatch(let lowest, let highest):
      "it speaks protocol versions \(lowest) to \(highest)"
    case .busy: "it is too busy, or this node joins too many at a time"
    case .nameTaken(let rival, let address):
      "the live member \(rival) at \(address) has this node's name"
    case .closed: "this node left or was closed"
    }
  }
}

/// What came of joining one address.
package enum JoinOutcome: Sendable, Hashable {
  case joined(MemberID)
  /// The address is this node's own.
  case isSelf
  case failed(JoinFailure)
  /// One of the two nodes holds as many members as its `memberLimit`, and not the other.
  case full(memberLimit: Int)
}

/// Something that the engine tells its driver.
package enum EngineEvent: Sendable, Hashable {
  case member(Event)
  case joinFinished(JoinTicket, JoinOutcome)
  /// `leave` is done: who was asked to take note of it, and who did.
  case leaveFinished(asked: [MemberID], acknowledged: [MemberID])
  /// The request is over: `missing` are the live members that have not said that they hold it.
  case spreadFinished(SpreadTicket, missing: [MemberID])
  /// An attempt to reach a member in every way is over.
  case reachFinished(ReachTicket, Reachability)
  /// A member answers streams, and no packets come back from it.
  case answersByStreamOnly(MemberID)
  /// The process did not run for a while, so that what it saw as silence was its own.
  case wasPaused(Duration)
  /// Another process goes on under this node's name; this engine is silent from now on.
  case superseded(by: MemberID, at: Endpoint)
  /// The node's own generation was raised above an earlier instance's.
  case generationRaised(MemberID)
  /// State of a member was refused because a limit was reached; told once per member, or
  /// for `memberLimit` once until there is room.
  case stateRefused(MemberID, limit: String)
  /// A member has begun to own keys, shares locks or does no more, or moved to another address.
  ///
  /// For the node itself it means that its ``RingSnapshot`` has changed.
  case peerChanged(MemberID)
  /// Others are told another address of this node from now on.
  case moved(Endpoint)
  /// Another live member tells this node's own address.
  case addressShared(MemberID, Endpoint)
  /// What a member sends arrives from elsewhere, and it can't be reached at the address it tells.
  case heardButNotReached(MemberID, at: Endpoint, heardFrom: Endpoint)
  /// Most members don't answer this node, so it stays down for them; or they do again.
  case damped(Bool)
  /// The node holds a lock from now on.
  case lockGranted(LockID, epoch: LockEpoch)
  /// The node holds a lock no more, or claims it no more, though it did not let go of it.
  case lockLost(LockID)
  /// A claim waits only for the member that holds the lock.
  case lockQueued(LockID)
  indirect case message(MessageEvent)
  indirect case detail(Detail)
}
