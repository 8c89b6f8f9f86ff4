/// Identifies a stream in the actions and events that pass between the engine and its driver.
package struct StreamID: Hashable, Comparable, Sendable {
  package let rawValue: UInt64

  package init(rawValue: UInt64) {
    self.rawValue = rawValue
  }

  package static func < (first: StreamID, second: StreamID) -> Bool {
    first.rawValue < second.rawValue
  }
}

/// A stream operation that the engine requests; the driver must perform the operations in order.
package enum StreamAction: Sendable, Hashable {
  /// Connect; then call `streamOpened`, or `streamClosed` with the reason.
  case open(StreamID, Endpoint)
  /// Queue the bytes; call `streamWrote` as the socket accepts them.
  case send(StreamID, [UInt8])
  /// Flush the queue, then close the connection; report no further events for it.
  case finish(StreamID)
  /// Discard the queue and reset the connection immediately; report no further events for it.
  case abort(StreamID)
  /// Keep the connection open indefinitely; close it as `exhausted` if file descriptors run low.
  case keepOpen(StreamID)
}

/// The reason a stream closed, if the engine did not close it itself.
package enum StreamClosure: Sendable, Hashable {
  /// The peer closed the connection gracefully.
  case ended
  /// No process listens at the address.
  case refused
  /// There is no route to the address.
  case unreachable
  /// The operating system timed out.
  case timedOut
  /// The peer or the operating system reset the connection.
  case reset
  /// The system is out of file descriptors or memory.
  case exhausted
}

/// Identifies a join request, and matches it with its outcome.
package struct JoinTicket: Hashable, Comparable, Sendable {
  package let rawValue: UInt64

  package init(rawValue: UInt64) {
    self.rawValue = rawValue
  }

  package static func < (first: JoinTicket, second: JoinTicket) -> Bool {
    first.rawValue < second.rawValue
  }
}

/// Identifies a wait for replication, and matches it with its outcome.
package struct ReplicationTicket: Hashable, Comparable, Sendable {
  package let rawValue: UInt64

  package init(rawValue: UInt64) {
    self.rawValue = rawValue
  }

  package static func < (first: ReplicationTicket, second: ReplicationTicket) -> Bool {
    first.rawValue < second.rawValue
  }
}

/// Why an address could not be joined.
public enum JoinFailure: Error, Sendable, Hashable {
  /// No process listens at the address.
  case refused
  /// There is no route to the address.
  case unreachable
  /// No complete answer came within ``GossipConfiguration/streamTimeout``.
  case timedOut
  /// The connection ended before the exchange was complete.
  case interrupted
  /// The process at the address doesn't speak the Grapevine protocol.
  case notGrapevine
  /// The other node belongs to a cluster with another label.
  case wrongLabel
  /// The two nodes have no protocol version in common.
  case versionMismatch(lowest: Int, highest: Int)
  /// One of the two nodes has no capacity for the join.
  ///
  /// The other node stayed busy, this node has too many joins in progress, or either node has
  /// reached its member limit.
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

/// The outcome of joining one address.
package enum JoinOutcome: Sendable, Hashable {
  case joined(MemberID)
  /// The address is this node's own.
  case isSelf
  case failed(JoinFailure)
  /// One of the two nodes has reached its `memberLimit`, and doesn't have the other as a member.
  case full(memberLimit: Int)
}

/// An event that the engine emits to its driver.
package enum EngineEvent: Sendable, Hashable {
  case member(Event)
  case joinFinished(JoinTicket, JoinOutcome)
  /// `leave` has finished, with the members that were notified and those that acknowledged it.
  case leaveFinished(asked: [MemberID], acknowledged: [MemberID])
  /// A wait for replication has ended; `missing` lists the live members that didn't confirm.
  case replicationFinished(ReplicationTicket, missing: [MemberID])
  /// A reachability check has ended.
  case reachabilityChecked(ReachabilityTicket, Reachability)
  /// A member answers on streams, but its packets don't arrive.
  case answersByStreamOnly(MemberID)
  /// This process was paused, so the silence that it observed was not the members' fault.
  case wasPaused(Duration)
  /// Another process has taken over this node's name; this engine is silent from now on.
  case superseded(by: MemberID, at: Endpoint)
  /// The node's own generation was raised above that of a previous instance.
  case generationRaised(MemberID)
  /// A member's state was refused because a limit was reached.
  ///
  /// The event is emitted once per member. For `memberLimit`, it is emitted only once, and not
  /// again until a member expires.
  case stateRefused(MemberID, limit: String)
  /// A member's address, shard ownership or participation in lock rings has changed.
  ///
  /// For this node itself, the event means that its ``RingSnapshot`` has changed.
  case peerChanged(MemberID)
  /// This node now advertises a different address.
  case moved(Endpoint)
  /// Another live member advertises this node's address.
  case addressShared(MemberID, Endpoint)
  /// A member is unreachable at its advertised address, and its packets come from another address.
  case heardButNotReached(MemberID, at: Endpoint, heardFrom: Endpoint)
  /// Flap damping started or ended; a damped node stays down because most members don't answer it.
  case damped(Bool)
  /// This node acquired a lock.
  case lockGranted(LockID, epoch: LockEpoch)
  /// This node lost a lock, or its claim to one, without releasing it.
  case lockLost(LockID, LockLoss)
  /// A lock claim is now waiting only for the current holder.
  case lockQueued(LockID)
  indirect case message(MessageEvent)
  indirect case detail(Detail)
}
