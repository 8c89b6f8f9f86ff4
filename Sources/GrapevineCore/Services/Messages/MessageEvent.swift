/// An event about messages that the engine reports to its driver.
package enum MessageEvent: Sendable, Hashable {
  case broadcast(ClusterMessage)
  /// The given number of broadcasts from a sender were lost and won't be delivered.
  case missed(Int, topic: String, sender: MemberID)
  /// A `send` or an `ask` has arrived, and the driver must respond to it.
  case call(IncomingCall)
  /// A recipient has responded to this node's call or has failed; emitted once per recipient.
  case outcome(CallID, Result<ClusterMessage, ClusterMessage.Failure>)
  /// The driver should check again: capacity may be free, or all messages may be delivered.
  case progress
}

/// A message whose sender waits for a response.
package struct IncomingCall: Sendable, Hashable {
  package let id: CallID
  package let message: ClusterMessage
  /// Whether the sender expects an answer, and not only an acknowledgement.
  package let isQuestion: Bool
  package let receivedAt: Instant
  /// The time at which the sender stops waiting.
  package let deadline: Instant
  /// The sender's trace context, or no bytes.
  package let context: [UInt8]

  /// The time that the call had left when it was received.
  package var timeout: TimeAmount { deadline.since(receivedAt) }
}

/// A node's response to an incoming call.
package struct CallResponse: Sendable {
  let kind: CallMessage.Kind
  var payload: [UInt8] = []
  /// Whether the responding node reports this refusal as overload.
  package var isOverload: Bool = false

  /// The maximum size of an error description, in bytes.
  static var detailSizeLimit: Int { 512 }

  /// The description of the handler's error, if it has failed.
  package var errorText: String? {
    kind == .handlerFailed ? String(decoding: payload, as: UTF8.self) : nil
  }

  package static var accepted: CallResponse { CallResponse(kind: .done) }
  package static var noListener: CallResponse { CallResponse(kind: .noListener) }
  package static var busy: CallResponse { CallResponse(kind: .busy, isOverload: true) }

  /// Creates an answer; the library's own `envelope` doesn't count toward the limit on its size.
  package static func answer(_ payload: [UInt8], in envelope: [UInt8] = []) -> CallResponse {
    payload.count <= ClusterMessage.payloadSizeLimit
      ? CallResponse(kind: .done, payload: envelope.isEmpty ? payload : envelope + payload)
      : failure(MessageRefusal.tooLarge(size: payload.count))
  }

  package static func failure(_ error: any Error) -> CallResponse {
    CallResponse(kind: .handlerFailed, payload: Array("\(error)".utf8.prefix(detailSizeLimit)))
  }
}
