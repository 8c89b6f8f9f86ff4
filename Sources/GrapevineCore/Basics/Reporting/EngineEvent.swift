/// An event that the engine emits to its driver.
package enum EngineEvent: Sendable, Hashable {
  case member(Event)
  case joinFinished(JoinTicket, JoinOutcome)
  /// `leave` has finished, with the members that were notified and those that acknowledged it.
  case leaveFinished(asked: [MemberID], acknowledged: [MemberID])
  /// A wait for replication has ended; `missing` lists the live members that didn't confirm.
  case replicationFinished(ReplicationTicket, missing: [MemberID])
  /// A wait for replication has ended while the node lacked its cluster.
  case replicationUnheard(ReplicationTicket)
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
  /// No member hears this node although it hears them, or that has ended.
  case mute(Bool)
  /// This node acquired a lock.
  case lockGranted(LockID, epoch: LockEpoch)
  /// This node lost a lock, or its claim to one, without releasing it.
  case lockLost(LockID, LockLoss)
  /// A lock claim is now waiting only for the current holder.
  case lockQueued(LockID)
  indirect case joining(JoinAction)
  indirect case message(MessageEvent)
  indirect case detail(Detail)
}
