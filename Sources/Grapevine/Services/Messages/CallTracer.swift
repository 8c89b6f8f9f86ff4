package import GrapevineCore
import GrapevineRequests

/// Makes spans for calls, without tying this module to a tracing library.
package protocol CallTracer: Sendable {
  /// Starts the span of an outgoing call, in the trace of the current task.
  ///
  /// - Returns: The span, and the context to send with the call.
  func startSpan(_ kind: CallMessage.Kind, on topic: String, to destination: CallDestination)
    -> (span: any CallSpan, context: [UInt8])

  /// Runs a handler in a span that continues the caller's trace.
  func trace(_ call: IncomingCall, _ handler: () async -> CallResponse) async -> CallResponse
}

/// The span of an outgoing call.
package protocol CallSpan: Sendable {
  func end(failure: (any Error)?)
}

/// Whom a caller has addressed.
package enum CallDestination: Sendable {
  case members([String])
  case shard(String)
}

extension MessageSender {
  /// Starts the span of a call, if the node has a tracer, and gives the call its context.
  func startSpan(for message: inout Outgoing) -> (any CallSpan)? {
    guard let tracer = hub.messages.tracer else { return nil }
    let destination: CallDestination
    switch message.target {
    case .member(let name): destination = .members([name])
    case .group(let names): destination = .members(names)
    case .shard(let number, _):
      destination = .shard(ShardRequest.name(ofShard: number, in: message.topic))
    case .everyone, .caller: return nil
    }
    let (span, context) = tracer.startSpan(message.kind, on: message.topic, to: destination)
    message.context = context
    return span
  }
}
