#if Etcd
  /// Why an ``EtcdLockStore`` can't connect or grant a lock.
  public struct EtcdError: Error, Hashable, Sendable {
    /// The kind of failure.
    ///
    /// Add a `default` case when you switch over it, because later versions may add codes.
    public let code: Code
    /// The offending value, such as an endpoint, a user or a file; never the password.
    public let value: String
    /// A human-readable explanation.
    public let reason: String

    init(_ code: Code, value: String, reason: String) {
      self.code = code
      self.value = value
      self.reason = reason
    }
  }

  extension EtcdError {
    /// A kind of failure.
    public struct Code: Hashable, Sendable, CustomStringConvertible {
      /// The name of the kind, such as `unavailable`.
      public let description: String

      /// A setting is invalid, or a file that it names can't be loaded.
      public static let invalidConfiguration = Code(description: "invalidConfiguration")
      /// No endpoint granted a lease within ``EtcdLockStore/Configuration/connectTimeout``.
      public static let unavailable = Code(description: "unavailable")
      /// TLS failed at every endpoint: the store or etcd rejected a certificate or the handshake.
      public static let tlsFailed = Code(description: "tlsFailed")
      /// The user or password is wrong, or etcd requires credentials and the store has none.
      public static let authenticationFailed = Code(description: "authenticationFailed")
      /// The user lacks permission to read and write all keys under the prefix.
      public static let permissionDenied = Code(description: "permissionDenied")
      /// The key is longer than ``EtcdLockStore/keySizeLimit``.
      public static let invalidKey = Code(description: "invalidKey")
      /// The store is closed.
      public static let closed = Code(description: "closed")

      /// The store recovers from these three codes, so users never see them.
      static let leaseNotFound = Code(description: "leaseNotFound")
      static let exhausted = Code(description: "exhausted")
      static let tokenExpired = Code(description: "tokenExpired")
    }

    /// Whether retrying is pointless until a setting is changed.
    var isPermanent: Bool { ![.unavailable, .leaseNotFound, .tokenExpired].contains(code) }

    static func closed(_ prefix: String) -> EtcdError {
      EtcdError(.closed, value: prefix, reason: "the lock store with this prefix is closed")
    }
  }

  extension EtcdError: CustomStringConvertible {
    /// The value and the reason, on one line.
    public var description: String { "etcd: \(value.debugDescription): \(reason)" }
  }
#endif
