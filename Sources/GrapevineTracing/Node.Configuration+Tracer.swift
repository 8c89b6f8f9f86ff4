public import Grapevine

#if Tracing
  public import Tracing

  extension Node.Configuration {
    /// The tracer that gets a span for each `send` and `ask`, and for each of their handlers.
    ///
    /// ```swift
    /// configuration.tracer = InstrumentationSystem.tracer
    /// ```
    ///
    /// A handler runs in its caller's trace if both nodes have a tracer. The default is nil.
    public var tracer: (any Tracer)? {
      get { (callTracer as? TracerBridge)?.tracer }
      set { callTracer = newValue.map(TracerBridge.init) }
    }
  }
#else
  extension Node.Configuration {
    /// The tracer for `send` and `ask`; needs the package trait `Tracing`.
    @available(
      *,
      unavailable,
      message: """
        enable the trait "Tracing" where your Package.swift names grapevine: \
        .package(…, traits: ["Tracing"])
        """
    )
    public var tracer: (any Sendable)? {
      get { nil }
      set {}
    }
  }
#endif
