extension ClusterMessage {
  /// Why a member didn't take a message, or didn't answer it.
  public struct Failure: Error, Sendable, Hashable {
    /// The member.
    public let member: MemberID
    /// What happened; give a `switch` over it a default.
    public let reason: Reason
    /// For ``Reason/handlerFailed`` and ``Reason/invalidAnswer``, the start of the error's
    /// description; otherwise empty.
    public let detail: String

    package init(_ member: MemberID, _ reason: Reason, detail: String = "") {
      self.member = member
      self.reason = reason
      self.detail = detail
    }

    /// A kind of failure.
    public struct Reason: Sendable, Hashable, CustomStringConvertible {
      /// The reason in words that follow the member's name.
      public let description: String

      /// The program doesn't listen to the topic, or is leaving; it didn't get the message.
      public static let noListener = Reason(description: "does not listen to the topic")
      /// The member's queue for the topic is full; its program didn't get the message.
      public static let busy = Reason(description: "has no room in its queue for the topic")
      /// The member's handler threw an error, or its answer was too large.
      public static let handlerFailed = Reason(description: "failed to answer")
      /// The member answered, but too many bytes of answers were unread here.
      public static let answerDropped = Reason(description: "answered, but too much was unread")
      /// The member answered, but its answer doesn't decode.
      public static let invalidAnswer = Reason(description: "gave an answer that does not decode")
      /// The timeout expired; the member may have got the message, or may still get it.
      public static let timedOut = Reason(description: "did not respond in time")
      /// The member is down, or was restarted; it may have got the message.
      public static let down = Reason(description: "is down")
      /// The member has left; it may have got the message.
      public static let left = Reason(description: "has left")
      /// This node stopped, or the task was cancelled; the member may have got the message.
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

/// Why the engine refuses to send a message; nothing was sent.
package enum MessageRefusal: Error, Sendable, Hashable, CustomStringConvertible {
  case invalidTopic(size: Int)
  case tooLarge(size: Int)
  case unknownMember(String)
  /// There is no room now, by the setting of this name.
  case full(setting: String)
  /// Earlier messages to the same recipients wait for room.
  case queued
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
    case .inactive(.hasLeft): "the node has left: it can't send any more"
    case .inactive(let error): error.description
    }
  }
}
