extension ClusterMessage {
  /// The reason why a member didn't accept or answer a message.
  public struct Failure: Error, Sendable, Hashable {
    /// The member that the call failed for.
    public let member: MemberID
    /// The kind of failure; include a `default` case when you switch over it.
    public let reason: Reason
    /// The beginning of the underlying error's description.
    ///
    /// This is empty unless the reason is ``Reason/handlerFailed`` or ``Reason/invalidAnswer``.
    public let detail: String

    package init(_ member: MemberID, _ reason: Reason, detail: String = "") {
      self.member = member
      self.reason = reason
      self.detail = detail
    }

    /// A kind of failure.
    public struct Reason: Sendable, Hashable, CustomStringConvertible {
      /// A description of the reason, phrased to follow the member's name.
      public let description: String

      /// The member has no listener for the topic or is leaving, so the message wasn't delivered.
      public static let noListener = Reason(description: "does not listen to the topic")
      /// The member's queue for the topic is full, so the message wasn't delivered.
      public static let busy = Reason(description: "has no room in its queue for the topic")
      /// The member's handler threw an error, or its answer was too large.
      public static let handlerFailed = Reason(description: "failed to answer")
      /// The member answered, but this node dropped the answer because its buffer of unread answers
      /// was full.
      public static let answerDropped = Reason(description: "answered, but too much was unread")
      /// The member answered, but its answer doesn't decode.
      public static let invalidAnswer = Reason(description: "gave an answer that does not decode")
      /// The timeout expired; the member may have received the message, or may still receive it.
      public static let timedOut = Reason(description: "did not respond in time")
      /// The member is down or has restarted; it may have received the message.
      public static let down = Reason(description: "is down")
      /// The member has left; it may have received the message.
      public static let left = Reason(description: "has left")
      /// This node stopped or the task was cancelled; the member may have received the message.
      public static let cancelled = Reason(description: "had not responded when the call ended")
    }
  }
}

extension ClusterMessage.Failure: CustomStringConvertible {
  /// The failure as a sentence, such as `web-1#7 has left`.
  public var description: String {
    "\(member) \(reason)\(detail.isEmpty ? "" : ": " + detail)".printable
  }
}

/// The reason why the engine refused a message; no recipient gets a refused message.
package enum MessageRefusal: Error, Sendable, Hashable, CustomStringConvertible {
  case invalidTopic(size: Int)
  case tooLarge(size: Int)
  case unknownMember(String)
  /// The limit that the named setting configures has been reached.
  case full(setting: String)
  /// Earlier messages to the same recipients are still waiting for capacity.
  case queued
  /// The topic's receivers have too many earlier broadcasts left to read.
  case unread
  /// The node is still joining, or is cut off.
  case alone
  case inactive(StateError)

  package static func check(topic: String, payloadSize: Int = 0) throws(MessageRefusal) {
    let size = topic.utf8.count
    guard 1...ClusterMessage.topicSizeLimit ~= size else { throw .invalidTopic(size: size) }
    guard payloadSize <= ClusterMessage.payloadSizeLimit else { throw .tooLarge(size: payloadSize) }
  }

  package var description: String {
    switch self {
    case .invalidTopic(let size):
      "the topic has \(size) bytes: it must have 1 to \(ClusterMessage.topicSizeLimit)"
    case .tooLarge(let size):
      "the payload has \(size) bytes: at most \(ClusterMessage.payloadSizeLimit) are allowed"
    case .unknownMember(let name): "this node knows no member named “\(name)”"
    case .full(let setting):
      "gossip.messages.\(setting) is reached: send later, or raise the limit"
    case .queued: "earlier messages still wait for room: send later, or raise the limits"
    case .unread: "earlier broadcasts are still unread: wait longer, or speed up the receivers"
    case .alone:
      "this node is still joining or is cut off from its cluster: check its seeds and the network"
    case .inactive(.hasLeft): "the node has left: it can't send any more"
    case .inactive(let error): error.description
    }
  }
}
