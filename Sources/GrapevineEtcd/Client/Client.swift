#if Etcd
  import Grapevine
  import GrapevineTransport

  /// Sends requests to one member of an etcd cluster, and fails over to the next member.
  ///
  /// All calls share one connection. A lease renewal that times out therefore also ends the watch.
  /// The watch relies on this, because it can't distinguish a hung member from an idle one.
  final class Client: Sendable {
    private struct State {
      var connection: Connection?
      var urlIndex = 0
      /// How often the client has gone through all URLs.
      var turn: Int = 0
      var nextAttempt = ContinuousClock.now
      /// The latest failure of each endpoint since the last success, by its index.
      var failures: [Int: EtcdError] = [:]
      var hasSucceeded = false
      var isClosed = false
    }

    /// The delay after a failure, with jitter so that the stores of a cluster don't retry in
    /// lockstep.
    static var retryDelay: Duration { .milliseconds(Int.random(in: 100...300)) }

    let configuration: EtcdLockStore.Configuration
    private let urls: [ClientURL]
    private let state = Locked(State())
    private let loginThrottle = LoginThrottle()
    /// Locked because a log sink expects one record at a time.
    private let logSink: Locked<(any LogSink)?>

    init(_ configuration: EtcdLockStore.Configuration) throws(EtcdError) {
      urls = try configuration.validate()
      self.configuration = configuration
      logSink = Locked(configuration.logSink)
    }

    /// Sends a request once.
    ///
    /// If it throws, etcd may have executed the request, or may still execute it.
    func send<Response>(_ request: Request<Response>) async throws(EtcdError) -> Response {
      try await withConnection { try await request.read($0.call(request.method, request.message)) }
    }

    /// Passes each response to `receive` until the stream ends.
    func stream<Response>(
      _ request: Request<Response>,
      receive: @escaping @Sendable (Response) -> Void
    ) async throws(EtcdError) {
      try await withConnection { connection in
        try await connection.stream(request.method, request.message) {
          receive(try request.read($0))
        }
      }
    }

    func close() {
      let connection = state.withLock { state in
        state.isClosed = true
        return state.connection.take()
      }
      connection?.close()
    }

    /// The number of endpoints that have failed since the last success.
    var failedCount: Int { state.withLock { $0.failures.count } }

    /// An error that lists the latest failure of each endpoint.
    var outage: EtcdError {
      let (failures, hasSucceeded) = state.withLock { ($0.failures, $0.hasSucceeded) }
      // After an earlier success, a TLS failure is temporary: the certificates may be mid-rotation.
      let isRejected = !hasSucceeded && urls.indices.allSatisfy { failures[$0]?.code == .tlsFailed }
      let reasons = urls.indices.map {
        "\(urls[$0].text): \(failures[$0]?.reason ?? "no response")"
      }
      return EtcdError(
        isRejected ? .tlsFailed : .unavailable,
        value: configuration.endpoints.joined(separator: ", "),
        reason: "no endpoint is usable (\(reasons.joined(separator: "; ")))"
      )
    }

    func warn(_ message: String, _ fields: KeyValuePairs<String, String>) {
      let fields = fields.map { LogRecord.Field(name: $0, value: $1) }
      let record = LogRecord(
        level: .warning,
        node: configuration.prefix,
        message: message,
        fields: fields
      )
      logSink.withLock { sink in
        if let sink, sink.minimumLevel <= record.level { sink.log(record) }
      }
    }

    private func withConnection<Result>(
      _ body: (Connection) async throws -> Result
    ) async throws(EtcdError) -> Result {
      let nextAttempt = state.withLock { $0.nextAttempt }
      if nextAttempt > .now { try? await Task.sleep(until: nextAttempt) }
      let connection = try connect()
      do {
        let result = try await body(connection)
        state.withLock { ($0.failures, $0.hasSucceeded) = ([:], true) }
        return result
      } catch {
        let error = EtcdError(error, from: connection.url, configuration)
        if error.code == .exhausted {
          // Keep the connection: it still works, and the locks that are held depend on it.
          recordFailure(error)
          try? await Task.sleep(for: Self.retryDelay)
          throw outage
        }
        guard [.unavailable, .tlsFailed, .tokenExpired].contains(error.code) else { throw error }
        if !Task.isCancelled { abandon(connection, after: error) }
        throw outage
      }
    }

    private func connect() throws(EtcdError) -> Connection {
      do {
        return try state.withLock { state throws(EtcdError) in
          guard !state.isClosed else { throw .closed(configuration.prefix) }
          if let connection = state.connection { return connection }
          let connection = try Connection(
            to: urls[state.urlIndex],
            turn: state.turn,
            configuration,
            throttle: loginThrottle
          )
          state.connection = connection
          return connection
        }
      } catch {
        guard error.code != .closed, state.withLock({ $0.hasSucceeded }) else { throw error }
        // A certificate file is temporarily unreadable.
        state.withLock { $0.nextAttempt = .now + Self.retryDelay }
        recordFailure(error)
        throw outage
      }
    }

    private func abandon(_ connection: Connection, after error: EtcdError) {
      let index: Int? = state.withLock { state in
        guard state.connection === connection else { return nil }
        defer { state.urlIndex = (state.urlIndex + 1) % urls.count }
        if state.urlIndex == urls.count - 1 { state.turn += 1 }
        state.connection = nil
        state.nextAttempt = .now + Self.retryDelay
        return state.urlIndex
      }
      if let index { recordFailure(error, of: index) }
      connection.close()
    }

    /// Records a failure of the endpoint at `index`, by default the current endpoint.
    ///
    /// The failure is logged only if its code differs from that of the endpoint's previous failure.
    private func recordFailure(_ error: EtcdError, of index: Int? = nil) {
      let previous = state.withLock { $0.failures.updateValue(error, forKey: index ?? $0.urlIndex) }
      guard previous?.code != error.code else { return }
      warn("etcd endpoint failed", ["endpoint": error.value, "reason": error.reason])
    }
  }
#endif
