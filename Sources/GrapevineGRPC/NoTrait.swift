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
    /// Takes the same arguments as with the trait.
    public init(security: Any, serverName: String? = nil) {}

    /// Never called.
    public func dial(_ address: Endpoint, carrying stream: ByteStream) {}
  }

  /// The gRPC service that takes a node's streams; needs the package trait `GRPC`.
  @available(
    *,
    unavailable,
    message: """
      enable the trait "GRPC" where your Package.swift names grapevine: \
      .package(…, traits: ["GRPC"])
      """
  )
  public struct GossipService {
    /// Takes the same argument as with the trait.
    public init(_ node: any StreamAcceptor) {}
  }
#endif
