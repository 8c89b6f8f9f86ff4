#if Etcd
  /// Tracks one etcd lease locally: how long it can be trusted, and which claims depend on it.
  ///
  /// It uses `ContinuousClock`, which keeps running while the machine is suspended. An invalid
  /// lease stays invalid, even if a late response says that etcd has renewed it.
  final class Lease: Sendable {
    private struct State {
      var deadline: ContinuousClock.Instant
      var hasEnded = false
      var claimsByQueue: [Key: [Claim]] = [:]
      var claimCount = 0
      var barrierVersion: UInt64 = 0

      var isValid: Bool { !hasEnded && .now < deadline }
    }

    /// The longest sleep between clock checks.
    ///
    /// Sleeps are short because timers may not advance while the machine is suspended.
    private static let sleepLimit = Duration.milliseconds(500)

    let id: UInt64
    private let state: Watched<State>

    init(id: UInt64, deadline: ContinuousClock.Instant) {
      self.id = id
      state = Watched(State(deadline: deadline))
    }

    var isValid: Bool { state.read(\.isValid) }
    var deadline: ContinuousClock.Instant { state.read(\.deadline) }

    /// The last known version of the lease's barrier key; see ``Acquisition``.
    var barrierVersion: UInt64 {
      get { state.read(\.barrierVersion) }
      set { state.update { $0.barrierVersion = newValue } }
    }

    func extend(to deadline: ContinuousClock.Instant) {
      state.update { if $0.isValid { $0.deadline = deadline } }
    }

    /// Ends the lease and all its claims.
    func end() {
      state.update { $0.hasEnded = true }
      for claim in claims { claim.lose() }
    }

    /// Waits until the deadline passes or the lease is ended early, and then ends all its claims.
    func waitForExpiry() async {
      await race { [self] in
        await state.wait { $0.hasEnded }
      } against: { [self] in
        while isValid, !Task.isCancelled {
          try? await Task.sleep(until: min(deadline, .now + Self.sleepLimit))
        }
      }
      end()
    }
  }

  // MARK: Claims

  extension Lease {
    /// Creates a claim with a key that is never used again; nil if the lease is invalid.
    func makeClaim(in queue: Key) -> Claim? {
      state.update { state in
        guard state.isValid else { return nil }
        state.claimCount += 1
        let key = KeyLayout.claim(in: queue, lease: id, number: state.claimCount)
        let claim = Claim(key: key, queue: queue)
        state.claimsByQueue[queue, default: []].append(claim)
        return claim
      }
    }

    func forget(_ claim: Claim) {
      state.update { state in
        let others = state.claimsByQueue[claim.queue, default: []].filter { $0 !== claim }
        state.claimsByQueue[claim.queue] = others.isEmpty ? nil : others
      }
    }

    /// Returns the claim that holds the lock of `queue` with this fencing token.
    func holder(in queue: Key, epoch: UInt64) -> Claim? {
      claims(in: queue).first { $0.epoch == epoch }
    }

    /// Dispatches a watch event to the affected claims.
    func receive(_ event: WatchEvent) {
      switch event {
      case .started:
        // Reread the queues instead of replaying missed events, which etcd may have compacted.
        for claim in claims { claim.requestCheck() }
      case .deleted(let keys):
        for key in keys {
          for claim in claims(in: KeyLayout.queue(of: key)) {
            if claim.key == key { claim.lose() } else { claim.requestCheck() }
          }
        }
      }
    }

    private var claims: [Claim] { state.read { Array($0.claimsByQueue.values.joined()) } }

    private func claims(in queue: Key) -> [Claim] { state.read { $0.claimsByQueue[queue] ?? [] } }
  }
#endif
