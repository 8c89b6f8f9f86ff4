#if !GRPC
  public import Grapevine

  /// Opens a node's streams as gRPC calls; needs the package trait `GRPC`.
  @available(
    *,
    unavailable,
    message: """
      enable the trait "GRPC" where your Package.swift names grapevine: \
      .package(…, traits: ["GRPC"])
      """
  )
  public struct GRPCDialer: StreamDialer {
    /// A stub that accepts the real initializer's arguments.
    public init(security: Any, serverName: String? = nil) {}

    /// Never called.
    public func dial(_ address: Endpoint, carrying stream: ByteStream) {}
  }

  /// The gRPC service that accepts a node's streams; needs the package trait `GRPC`.
  @available(
    *,
    unavailable,
    message: """
      enable the trait "GRPC" where your Package.swift names grapevine: \
      .package(…, traits: ["GRPC"])
      """
  )
  public struct GossipService {
    /// A stub that accepts the real initializer's arguments.
    public init(_ node: any StreamAcceptor, clientName: String? = nil) {}
  }
#endif
