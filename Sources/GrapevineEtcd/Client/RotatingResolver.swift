#if Etcd
  import GRPCCore
  import GRPCNIOTransportHTTP2Posix

  /// Looks up a host name, and puts another of its addresses first in each turn.
  ///
  /// gRPC moves on from an address that refuses a connection, but not from one that is silent.
  struct RotatingResolver: NameResolverFactory {
    let turn: Int

    func resolver(for target: ResolvableTargets.DNS) -> NameResolver {
      var resolver = NameResolvers.DNS().resolver(for: target)
      let results = resolver.names.map { [turn] result in
        // A name server may shuffle its answers.
        let all = Set(result.endpoints.flatMap(\.addresses)).sorted { "\($0)" < "\($1)" }
        let rotated = all.indices.map { all[($0 + turn) % all.count] }
        return NameResolutionResult(endpoints: [Endpoint(addresses: rotated)], serviceConfig: nil)
      }
      resolver.names = RPCAsyncSequence(wrapping: results)
      return resolver
    }
  }
#endif
