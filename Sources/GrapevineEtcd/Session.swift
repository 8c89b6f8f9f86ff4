#if Etcd
  /// Maintains a store's lease and watch, and replaces them when they are lost.
  final class Session: Sendable {
    private struct State {
      var lease: Lease?
      /// The permanent error that prevents getting a new lease, if any.
      var failure: EtcdError?
      var isClosed = false
    }

    /// The maximum number of claim requests in flight, so that a burst can't delay a lease renewal.
    private static let requestLimit = 16
    private static let renewalsPerValidity = 4
    /// The retry delay after a permanent error, which needs an operator to fix it.
    private static let permanentErrorDelay = Duration.seconds(1)

    let client: Client
    let layout: KeyLayout
    private let state = Watched(State())
    private let requestCount = Watched(0)

    init(_ configuration: EtcdLockStore.Configuration) throws(EtcdError) {
      client = try Client(configuration)
      layout = KeyLayout(prefix: configuration.prefix)
    }

    /// The latest lease, valid or not.
    var lease: Lease? { state.read(\.lease) }

    /// Waits for a valid lease, or throws if the store is closed or has a permanent error.
    func waitForLease() async throws -> Lease {
      while true {
        await state.wait { $0.lease?.isValid == true || $0.failure != nil || $0.isClosed }
        try Task.checkCancellation()
        let state = state.read { $0 }
        if state.isClosed { throw EtcdError.closed(configuration.prefix) }
        if let lease = state.lease, lease.isValid { return lease }
        if let failure = state.failure { throw failure }
      }
    }

    /// Sends a claim's request once.
    ///
    /// - Returns: Nil after a transient failure, or if the lease is invalid or the task is
    ///   cancelled.
    /// - Throws: A permanent error.
    func attempt<Response>(
      _ request: @autoclosure () -> Request<Response>,
      under lease: Lease
    ) async throws(EtcdError) -> Response? {
      let isAdmitted = await requestCount.wait { count in
        guard count < Self.requestLimit else { return false }
        count += 1
        return true
      }
      guard isAdmitted else { return nil }
      defer { requestCount.update { $0 -= 1 } }
      guard lease.isValid else { return nil }
      do {
        return try await client.send(request())
      } catch {
        if error.code == .leaseNotFound { lease.end() }
        guard error.isPermanent else { return nil }
        await backOff(after: error)
        throw error
      }
    }

    /// Ends all locks and waiting calls, and makes ``run()`` return.
    func close() {
      state.update { $0.isClosed = true }
      lease?.end()
    }

    /// Runs until ``close()``, then revokes the lease and disconnects.
    func run() async {
      await withDiscardingTaskGroup { group in
        group.addTask { await self.maintainLease() }
        group.addTask { await self.keepWatching() }
        await state.wait { $0.isClosed }
        group.cancelAll()
      }
      if let lease { await revoke(lease, skipping: client.failedCount) }
      client.close()
    }

    private var configuration: EtcdLockStore.Configuration { client.configuration }

    private func keepWatching() async {
      await state.wait { $0.lease != nil }
      while !Task.isCancelled {
        do {
          try await client.stream(.watchDeletions(under: layout.prefix)) { self.lease?.receive($0) }
          try? await Task.sleep(for: Client.retryDelay)
        } catch {
          await backOff(after: error)
        }
      }
    }

    /// Sleeps after a permanent error; the client already backs off after transient errors.
    private func backOff(after error: EtcdError) async {
      if error.isPermanent { try? await Task.sleep(for: Self.permanentErrorDelay) }
    }
  }

  // MARK: Leases

  extension Session {
    private func maintainLease() async {
      while !Task.isCancelled {
        let previous = lease
        guard let lease = await grant() else { continue }
        await withDiscardingTaskGroup { group in
          // Revoke the previous lease. If etcd was down, that lease still exists, and its keys
          // block the queues.
          if let previous { group.addTask { await self.revoke(previous) } }
          group.addTask { await self.keepRenewing(lease) }
          await lease.waitForExpiry()
          group.cancelAll()
        }
        guard !state.read(\.isClosed) else { return }
        client.warn("etcd lease is lost", ["lease": String(lease.id, radix: 16)])
        // Give holders the full loss margin to stop before the revocation frees their locks.
        try? await Task.sleep(for: configuration.lossMargin)
      }
    }

    private func grant() async -> Lease? {
      do {
        try await client.send(.checkAccess(to: layout.prefix))
        let sent = ContinuousClock.now
        let (id, duration) = try await client.send(.grantLease(for: configuration.leaseDuration))
        if duration > configuration.leaseDuration, self.lease == nil {
          client.warn(
            "etcd grants a longer lease than leaseDuration, so a crashed holder blocks for longer",
            [
              "asked": "\(configuration.leaseDuration)", "granted": "\(duration)",
              "fix": "raise leaseDuration, or lower etcd's --election-timeout",
            ]
          )
        }
        let lease = Lease(id: id, deadline: sent + configuration.validity)
        state.update { ($0.lease, $0.failure) = (lease, nil) }
        return lease
      } catch {
        let isNew = state.update { state in
          defer { state.failure = error.isPermanent ? error : nil }
          // Don't log before the first lease, because the initializer throws the error then.
          return error.isPermanent && state.failure != error && state.lease != nil
        }
        if isNew {
          client.warn("etcd grants no lease", ["value": error.value, "reason": error.reason])
        }
        await backOff(after: error)
        return nil
      }
    }

    private func keepRenewing(_ lease: Lease) async {
      let validity = configuration.validity
      while lease.isValid {
        let due = lease.deadline - validity + validity / Self.renewalsPerValidity
        try? await Task.sleep(until: max(due, .now + Client.retryDelay))
        guard !Task.isCancelled else { return }
        do {
          let sent = ContinuousClock.now
          guard let term = try await client.send(.renewLease(lease.id)) else { return lease.end() }
          // Confirm the leader's term before trusting the renewal. An etcd leader renews leases
          // without consulting a quorum, even if it has just been deposed. If the term is still
          // current, any new leader restarts the lease's countdown later than `sent`.
          if try await client.send(.currentTerm(reading: layout.prefix)) == term {
            lease.extend(to: sent + validity)
          }
        } catch {
          await backOff(after: error)
        }
      }
    }

    /// Revokes the lease, trying the current connection and then each endpoint.
    ///
    /// If all attempts fail, the lease expires in etcd. Each endpoint that has already failed saves
    /// an attempt, so that an outage hardly delays a stop.
    private func revoke(_ lease: Lease, skipping failedCount: Int = 0) async {
      for _ in 0...max(0, configuration.endpoints.count - failedCount) where !Task.isCancelled {
        do {
          return try await client.send(.revokeLease(lease.id))
        } catch {
          guard error.code == .unavailable else { return }
        }
      }
    }
  }
#endif
