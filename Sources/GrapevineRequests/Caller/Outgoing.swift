package import GrapevineCore

/// A message that the program sends and waits for.
package struct Outgoing: Sendable {
  package enum Target: Sendable {
    /// A broadcast, whose deadline only limits its wait for room.
    case everyone
    case member(String)
    /// Any number of members, whose results follow after ``CallResult/sent(to:)``.
    case group([String])
    /// The holder of a shard.
    case shard(Int, among: Int)
    indirect case caller(of: IncomingCall, CallResponse)
  }

  package let topic: String
  let payload: [UInt8]
  package let target: Target
  let deadline: Instant
  package var kind: CallMessage.Kind = .ask
  /// Whether the message waits if the engine's queue is full.
  package var waitsForRoom: Bool = true
  /// Whether a broadcast waits for slow receivers.
  package var heedsReceivers: Bool = true
  /// Whether a handler makes the call while its own caller waits.
  package var isNested: Bool = false
  package var context: [UInt8] = []

  package init(_ payload: [UInt8], on topic: String, to target: Target, deadline: Instant) {
    (self.payload, self.topic, self.target, self.deadline) = (payload, topic, target, deadline)
  }

  var shard: ShardID? {
    guard case .shard(let number, let count) = target else { return nil }
    return ShardID(topic: NameKey(name: topic), number: number, count: count)
  }
}

/// What has become of an ``Outgoing`` message.
package enum CallResult: Sendable {
  /// The engine has taken a broadcast, a response, or a question to a group.
  case sent(to: [MemberID])
  case answered(ClusterMessage)
  case failed(ClusterMessage.Failure)
  /// The engine hasn't taken the message.
  case refused(MessageRefusal)
  /// A question about a key has reached no handler, for this reason.
  case notHandled(String)
  /// The calling task was cancelled, or its node has stopped.
  case cancelled(wasSent: Bool)

  /// Whether a handler has run, or may still run.
  package var mayHaveBeenHandled: Bool {
    switch self {
    case .sent, .answered: true
    case .failed(let failure):
      failure.reason != .noListener && failure.reason != .busy
        && !(failure.reason == .timedOut && Mutation.serviceDeniesTimeouts.isEnabled)
    case .refused, .notHandled: false
    case .cancelled(let wasSent): wasSent
    }
  }
}

/// An action that the driver of a ``Caller`` must perform, in the order emitted.
package enum CallerAction: Sendable {
  /// Count a broadcast or a call that the engine has taken.
  case count(topic: String)
  case report(ticket: Int, CallResult)
}
