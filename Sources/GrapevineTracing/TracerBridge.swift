#if Tracing
  import Grapevine
  import Tracing

  /// Makes the spans of calls with a tracer of swift-distributed-tracing.
  struct TracerBridge: CallTracer {
    private struct CallerSpan: CallSpan {
      let span: any Tracing.Span

      private static let names: [ClusterMessage.Failure.Reason: String] = [
        .noListener: "noListener", .busy: "busy", .handlerFailed: "handlerFailed",
        .answerDropped: "answerDropped", .invalidAnswer: "invalidAnswer", .timedOut: "timedOut",
        .down: "down", .left: "left", .cancelled: "cancelled",
      ]

      func end(failure: (any Error)?) {
        if let failure {
          span.attributes["error.type"] = Self.type(of: failure)
          span.recordError(failure)
          span.setStatus(SpanStatus(code: .error, message: "\(failure)"))
        }
        span.end()
      }

      /// Returns one of a few words for a failure, such as `timedOut` or `notHandled`.
      private static func type(of failure: any Error) -> String {
        let error = failure as? NodeError
        let reason = (error?.callFailure ?? failure as? ClusterMessage.Failure)?.reason
        return reason.flatMap { names[$0] } ?? error.map { "\($0.code)" } ?? "_OTHER"
      }
    }

    let tracer: any Tracer

    func startSpan(_ kind: CallMessage.Kind, on topic: String, to destination: CallDestination)
      -> (span: any CallSpan, context: [UInt8])
    {
      let span = start(kind == .ask ? "ask" : "send", topic, as: .client, in: .current ?? .topLevel)
      switch destination {
      case .members(let names) where names.count == 1: span.attributes["grapevine.peer"] = names[0]
      case .members(let names): span.attributes["grapevine.recipients"] = names.count
      case .shard(let name): span.attributes["grapevine.shard"] = name
      }
      var fields = ContextFields()
      tracer.inject(span.context, into: &fields, using: ContextFields.Accessor())
      return (CallerSpan(span: span), fields.bytes)
    }

    func trace(_ call: IncomingCall, _ handler: () async -> CallResponse) async -> CallResponse {
      // The task has inherited the trace in which the program registered its handler.
      var context = InstrumentationContext.topLevel
      tracer.extract(ContextFields(call.context), into: &context, using: ContextFields.Accessor())
      let operation = call.isQuestion ? "answer" : "receive"
      let span = start(operation, call.message.topic, as: .server, in: context)
      defer { span.end() }
      span.attributes["grapevine.peer"] = call.message.sender.name
      let response = await InstrumentationContext.$current.withValue(span.context) {
        await handler()
      }
      if let text = response.errorText {
        span.attributes["error.type"] = "handlerFailed"
        span.setStatus(SpanStatus(code: .error, message: text))
      }
      return response
    }

    private func start(
      _ operation: String,
      _ topic: String,
      as kind: SpanKind,
      in context: InstrumentationContext
    ) -> any Tracing.Span {
      let span: any Tracing.Span = tracer.startSpan(
        "\(operation) \(topic)",
        context: context,
        ofKind: kind
      )
      // `startSpan` takes no attributes, so a sampler sees only the name.
      span.attributes["rpc.system.name"] = "grapevine"
      span.attributes["rpc.system"] = "grapevine"
      span.attributes["rpc.method"] = topic
      return span
    }
  }
#endif
