#if Etcd
  import GRPCCore

  /// Maps gRPC and TLS failures to ``EtcdError`` codes.
  extension EtcdError {
    /// The maximum number of Unicode scalars that an error quotes from a server's message.
    private static let reasonLengthLimit = 400

    /// The TLS library's names for a rejected handshake, as opposed to a broken connection.
    private static let tlsRejections = [
      "CERTIFICATE", "UNKNOWN_CA", "WRONG_VERSION_NUMBER", "failedToValidateHostname",
    ]

    /// Classifies the failure of a call.
    ///
    /// etcd uses the same status code for unrelated errors, so this also matches on the message.
    init(_ error: any Error, from url: ClientURL, _ configuration: EtcdLockStore.Configuration) {
      let status = (error as? RPCError)?.code
      let reason = Self.rootCause(of: error)
      let user = configuration.credentials?.user
      let lacksToken = reason.contains("user name is empty")
      if status == .permissionDenied {
        self.init(
          .permissionDenied,
          value: configuration.prefix,
          reason: "\(user ?? "the user") needs readwrite permission on this prefix: \(reason)"
        )
      } else if reason.contains("authentication failed") {
        self.init(.authenticationFailed, value: user ?? url.text, reason: reason)
      } else if lacksToken, user == nil {
        self.init(.authenticationFailed, value: url.text, reason: "etcd requires credentials")
      } else if lacksToken || status == .unauthenticated || reason.hasSuffix(" is old") {
        self.init(.tokenExpired, value: url.text, reason: reason)
      } else if reason.contains("lease not found") {
        self.init(.leaseNotFound, value: url.text, reason: reason)
      } else if status == .resourceExhausted {
        self.init(.exhausted, value: url.text, reason: reason)
      } else if reason.contains("HANDSHAKE_FAILURE") {
        self.init(
          .tlsFailed,
          value: url.text,
          reason: "the TLS handshake failed: etcd and the store share no algorithm; the key of "
            + "etcd's certificate must be RSA, P-256 or P-384, not Ed25519 or P-521"
        )
      } else if let rejection = Self.tlsRejection(in: reason) {
        self.init(.tlsFailed, value: url.text, reason: "the TLS handshake failed: \(rejection)")
      } else {
        self.init(.unavailable, value: url.text, reason: reason)
      }
    }

    /// Returns the TLS error name in `reason`, such as `CERTIFICATE_VERIFY_FAILED`.
    private static func tlsRejection(in reason: String) -> Substring? {
      reason.split { !$0.isLetter && !$0.isNumber && $0 != "_" }
        .first { word in tlsRejections.contains { word.contains($0) } }
    }

    /// The message of the innermost error, on one line.
    static func rootCause(of error: any Error) -> String {
      let failure = error as? RPCError
      if failure?.code == .deadlineExceeded { return "no response within requestTimeout" }
      if let cause = failure?.cause ?? (error as? RuntimeError)?.cause {
        return rootCause(of: cause)
      }
      let scalars = (failure?.message ?? "\(error)").unicodeScalars.prefix(reasonLengthLimit)
      return String(scalars.map { $0 < " " ? " " : Character($0) })
    }
  }
#endif
