#if !ServiceLifecycle
  public import Grapevine

  // Unavailable stubs for builds without the trait, so that the compiler's error names the trait.
  // They are functions because a stub type could not conform to `Service`, and in a group's list of
  // services the compiler would then report only the missing conformance.

  /// A node as a service of a `ServiceGroup`; needs the package trait `ServiceLifecycle`.
  @available(
    *,
    unavailable,
    message: """
      enable the trait "ServiceLifecycle" where your Package.swift names grapevine: \
      .package(…, traits: ["ServiceLifecycle"])
      """
  )
  public func NodeService<Service>(
    _ node: Node,
    joining addresses: [String] = [],
    timeout: Duration? = nil,
    drain: Duration? = nil
  ) -> Service { preconditionFailure("the trait is off") }

  /// A node as a service of a `ServiceGroup`; needs the package trait `ServiceLifecycle`.
  @available(
    *,
    unavailable,
    message: """
      enable the trait "ServiceLifecycle" where your Package.swift names grapevine: \
      .package(…, traits: ["ServiceLifecycle"])
      """
  )
  public func NodeService(
    _ node: Node,
    joining addresses: [String] = [],
    timeout: Duration? = nil,
    drain: Duration? = nil
  ) {}

  /// A node as a service of a `ServiceGroup`; needs the package trait `ServiceLifecycle`.
  @available(
    *,
    unavailable,
    message: """
      enable the trait "ServiceLifecycle" where your Package.swift names grapevine: \
      .package(…, traits: ["ServiceLifecycle"])
      """
  )
  public func NodeService<Service>(
    _ configuration: Node.Configuration,
    joining addresses: [String] = [],
    timeout: Duration? = nil,
    drain: Duration? = nil,
    prepare: @escaping @Sendable (Node) throws -> Void = { _ in }
  ) -> Service { preconditionFailure("the trait is off") }

  /// A node as a service of a `ServiceGroup`; needs the package trait `ServiceLifecycle`.
  @available(
    *,
    unavailable,
    message: """
      enable the trait "ServiceLifecycle" where your Package.swift names grapevine: \
      .package(…, traits: ["ServiceLifecycle"])
      """
  )
  public func NodeService(
    _ configuration: Node.Configuration,
    joining addresses: [String] = [],
    timeout: Duration? = nil,
    drain: Duration? = nil,
    prepare: @escaping @Sendable (Node) throws -> Void = { _ in }
  ) {}
#endif
