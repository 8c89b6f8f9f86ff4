#if Etcd
  import Grapevine

  /// The address of one etcd member, such as `https://etcd-1:2379`.
  struct ClientURL {
    private static let defaultPort: UInt16 = 2379

    let text: String
    let usesTLS: Bool
    let address: PeerAddress

    /// Parses endpoints the way `etcdctl` does.
    ///
    /// An endpoint without a scheme inherits the scheme of the others. If none has a scheme, TLS is
    /// used when certificates are configured.
    static func parse(_ endpoints: [String], hasCertificates: Bool) throws(EtcdError) -> [Self] {
      for endpoint in endpoints {
        guard let index = endpoint.lastIndex(of: "@") else { continue }
        throw invalid("…\(endpoint[index...])", "the user and password belong in credentials")
      }
      let texts = endpoints.flatMap { $0.split(separator: ",", omittingEmptySubsequences: false) }
        .map {
          String($0.drop(while: \.isWhitespace).reversed().drop(while: \.isWhitespace).reversed())
        }
      let fallback = texts.compactMap(scheme).first ?? (hasCertificates ? "https://" : "http://")
      return try texts.map { (text) throws(EtcdError) in try Self(text, defaultScheme: fallback) }
    }

    private init(_ text: String, defaultScheme: String) throws(EtcdError) {
      let scheme = Self.scheme(of: text)
      let host = text.dropFirst(scheme?.count ?? 0).dropLast(text.hasSuffix("/") ? 1 : 0)
      guard !host.contains("/"),
        let address = PeerAddress(String(host), defaultPort: Self.defaultPort)
      else {
        throw Self.invalid(
          text,
          "after http:// or https:// an endpoint must have \(PeerAddress.rule)"
        )
      }
      self.text = text
      usesTLS = scheme ?? defaultScheme == "https://"
      self.address = address
    }

    private static func scheme(of text: String) -> String? {
      ["http://", "https://"].first(where: text.lowercased().hasPrefix)
    }

    private static func invalid(_ text: String, _ reason: String) -> EtcdError {
      EtcdError(.invalidConfiguration, value: text, reason: reason)
    }
  }
#endif
