/// What the engine tells its driver about messages.
package enum MessageEvent: Sendable, Hashable {
  case broadcast(ClusterMessage)
  /// So many of a sender's broadcasts won't come.
  case missed(Int, topic: String, sender: MemberID)
  /// A member sends or asks; the driver is to respond.
  case call(IncomingCall)
  /// A member has responded to a call of this node, or never will; once for each that was called.
  case outcome(CallID, Result<ClusterMessage, ClusterMessage.Failure>)
  /// Since the last refusal there may be room again, or all messages may have been delivered.
  case progress
}

/// A message whose sender waits for a response.
package struct IncomingCall: Sendable, Hashable {
  package let id: CallID
  package let message: ClusterMessage
  /// Says that the sender wants an answer, not just to know that the program has the message.
  package let isQuestion: Bool
  /// From then on the sender doesn't wait any more.
  package let deadline: Instant
}

/// What a node says to a call.
package struct CallResponse: Sendable {
  let kind: CallMessage.Kind
  var payload: [UInt8] = []

  /// The most bytes of an error's description.
  static var detailSizeLimit: Int { 512 }

  package static var taken: CallResponse { CallResponse(kind: .done) }
  package static var noListener: CallResponse { CallResponse(kind: .noListener) }
  package static var busy: CallResponse { CallResponse(kind: .busy) }

  package static func answer(_ payload: [UInt8]) -> CallResponse {
    payload.count <= ClusterMessage.payloadSizeLimit
      ? CallResponse(kind: .done, payload: payload)
      : failure(MessageRefusal.tooLarge(size: payload.count))
  }

  package static func failure(_ error: any Error) -> CallResponse {
    CallResponse(kind: .handlerFailed, payload: Array("\(error)".utf8.prefix(detailSizeLimit)))
  }
}
