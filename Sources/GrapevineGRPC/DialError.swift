#if GRPC
  import GRPCCore

  /// The innermost cause of a failed call, which gRPC wraps in several errors of its own.
  struct DialError: Error, CustomStringConvertible {
    let description: String

    init(_ error: any Error) {
      if let cause = (error as? RPCError)?.cause ?? (error as? RuntimeError)?.cause {
        self.init(cause)
      } else if (error as? RPCError)?.code == .unimplemented {
        self.init(description: "the server has no GossipService")
      } else {
        self.init(description: (error as? RPCError)?.message ?? "\(error)")
      }
    }

    init(description: String) {
      self.description = description
    }
  }
#endif
