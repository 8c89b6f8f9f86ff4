#if GRPC
  import GRPCCore
  import Glibc
  import NIOCore

  /// The innermost cause of a failed call, which gRPC wraps in several errors of its own.
  struct DialError: Error, CustomStringConvertible {
    let description: String
    /// Whether nothing listens at the address.
    private(set) var isRefusal: Bool = false

    init(_ error: any Error) {
      if let cause = (error as? RPCError)?.cause ?? (error as? RuntimeError)?.cause {
        self.init(cause)
      } else if (error as? RPCError)?.code == .unimplemented {
        self.init(description: "the server has no GossipService")
      } else {
        self.init(description: (error as? RPCError)?.message ?? "\(error)")
        isRefusal = (error as? IOError)?.errnoCode == ECONNREFUSED
      }
    }

    init(description: String) {
      self.description = description
    }
  }
#endif
