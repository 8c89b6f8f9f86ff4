#if Etcd
  public import Grapevine

  extension EtcdLockStore {
    /// The settings of a store.
    public struct Configuration: Sendable {
      /// The client URLs of one etcd cluster, such as `https://etcd-1.internal:2379`.
      ///
      /// All URLs must use the same scheme, `http://` or `https://`. If no URL has a scheme, the
      /// store uses TLS only if a certificate file is set. The default port is 2379. An endpoint
      /// can be etcd's gRPC proxy.
      ///
      /// The store starts with the first endpoint, and moves to the next when one fails, hangs or
      /// has no leader.
      public var endpoints: [String]

      /// The prefix of the store's keys in etcd; the store appends `/` if it is missing.
      ///
      /// Use the same prefix on all members of a ring. Use a different prefix for each ring: the
      /// store never sees the prefix passed to `withLocks`, so it can't tell rings apart. The
      /// character `#` is not allowed.
      public var prefix: String

      /// The PEM file of the CAs that sign etcd's certificates; nil for the system's trust roots.
      public var certificateAuthorityFile: String?

      /// The PEM file of the client certificate; nil for none.
      ///
      /// The store rereads all PEM files for each connection, so you can replace them while it
      /// runs. Without ``credentials``, etcd uses the certificate's common name as the user.
      public var certificateFile: String?

      /// The PEM file of the client certificate's unencrypted private key.
      public var privateKeyFile: String?

      /// The user and password; nil for none.
      ///
      /// The user needs `readwrite` permission on ``prefix``.
      public var credentials: Credentials?

      /// How long etcd keeps the locks of a process that has crashed or is cut off.
      ///
      /// It must be whole seconds, from 2 seconds to an hour. The store renews the lease four times
      /// per `leaseDuration - lossMargin`.
      ///
      /// A lease can last longer than this value. etcd restarts the countdown when it elects a
      /// leader. It also never grants a lease shorter than 1.5 times its election timeout. The
      /// store logs a warning if etcd grants a longer lease than requested.
      public var leaseDuration = Duration.seconds(10)

      /// The safety margin: the store reports its locks as lost this long before etcd can free
      /// them.
      ///
      /// Guarded work must stop within this time. The margin must also cover clock drift, and can
      /// be at most half of ``leaseDuration``.
      public var lossMargin = Duration.seconds(2)

      /// How long the store waits for a response before it moves to the next endpoint.
      ///
      /// It is at most half of `leaseDuration - lossMargin`, so that locks survive a hung endpoint.
      public var requestTimeout = Duration.seconds(2)

      /// How long the initializer tries to get the first lease; at most an hour.
      public var connectTimeout = Duration.seconds(30)

      /// Receives warnings about failed requests and lost leases; nil for no log.
      ///
      /// The records have ``prefix`` in place of a node's name. The sink must not block.
      public var logSink: (any LogSink)? = StandardErrorSink(minimumLevel: .warning)

      /// Creates a configuration with default timing, and without certificates or credentials.
      public init(endpoints: [String], prefix: String) {
        self.endpoints = endpoints
        self.prefix = prefix
      }
    }

    /// An etcd user and password; neither `print` nor `dump` shows the password.
    public struct Credentials: Sendable {
      /// The user's name.
      public let user: String
      /// Stored as a closure, so that reflection can't reveal the password.
      let password: @Sendable () -> String

      /// Creates credentials.
      ///
      /// The password travels in clear text unless the endpoints use `https`.
      public init(user: String, password: String) {
        self.user = user
        self.password = { password }
      }
    }
  }

  extension EtcdLockStore.Configuration {
    private static let durationLimit = Duration.seconds(3_600)

    /// How long the store trusts a lease, counted from when it sent the renewal request.
    var validity: Duration { leaseDuration - lossMargin }

    /// Checks all settings, and returns the parsed endpoints.
    func validate() throws(EtcdError) -> [ClientURL] {
      let files = [certificateAuthorityFile, certificateFile, privateKeyFile].compactMap(\.self)
      let urls = try ClientURL.parse(endpoints, hasCertificates: !files.isEmpty)
      try require(!urls.isEmpty, endpoints, "endpoints must have at least one URL")
      for url in urls {
        try require(
          url.usesTLS == urls[0].usesTLS,
          url.text,
          "endpoints must not mix http and https"
        )
      }
      for file in files {
        try require(urls[0].usesTLS, file, "certificates need endpoints that begin with https://")
      }
      try require(
        (certificateFile == nil) == (privateKeyFile == nil),
        certificateFile ?? privateKeyFile ?? "",
        "certificateFile and privateKeyFile must be set together"
      )
      try require(
        (1...EtcdLockStore.keySizeLimit).contains(prefix.utf8.count)
          && !prefix.utf8.contains(KeyLayout.separator),
        prefix,
        "prefix must have 1 to \(EtcdLockStore.keySizeLimit) bytes, and no #"
      )
      try require(
        (.seconds(2)...Self.durationLimit).contains(leaseDuration)
          && leaseDuration.components.attoseconds == 0,
        leaseDuration,
        "leaseDuration must be whole seconds, from 2 to \(Self.durationLimit)"
      )
      try require("lossMargin", lossMargin, atMost: leaseDuration / 2)
      try require("requestTimeout", requestTimeout, atMost: validity / 2)
      try require("connectTimeout", connectTimeout, atMost: Self.durationLimit)
      return urls
    }

    private func require(_ name: String, _ value: Duration, atMost limit: Duration)
      throws(EtcdError)
    {
      try require(
        value > .zero && value <= limit,
        value,
        "\(name) must be positive and at most \(limit)"
      )
    }

    private func require(_ isValid: Bool, _ value: some Any, _ reason: String) throws(EtcdError) {
      guard isValid else {
        throw EtcdError(.invalidConfiguration, value: "\(value)", reason: reason)
      }
    }
  }
#endif
