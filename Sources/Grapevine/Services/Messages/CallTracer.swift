package import GrapevineCore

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
  /// Runs a call to one member in a span, and passes it the context to send.
  func traced(
    _ kind: CallMessage.Kind,
    on topic: String,
    to destination: CallDestination,
    _ call: (_ context: [UInt8]) async throws(NodeError) -> ClusterMessage
  ) async throws(NodeError) -> ClusterMessage {
    let trace = hub.messages.tracer?.startSpan(kind, on: topic, to: destination)
    do {
      let response = try await call(trace?.context ?? [])
      trace?.span.end(failure: nil)
      return response
    } catch {
      trace?.span.end(failure: error)
      throw error
    }
  }
}
