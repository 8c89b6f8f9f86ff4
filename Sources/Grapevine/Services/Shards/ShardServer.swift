import GrapevineCore
import GrapevineHandOver
import GrapevineTransport

/// Keeps the shards that this node holds loaded, and passes each request to its shard.
struct ShardServer<Request: Sendable, Answer: Sendable, Shard: Sendable>: Sendable {
  private typealias Loaded = (shard: Shard, gate: ShardGate)

  /// The shortest and the longest time between two attempts to load a shard.
  private static var retryDelays: ClosedRange<Duration> { .milliseconds(100) ... .seconds(5) }

  let question: ShardedQuestion<Request, Answer>
  let node: Node
  let ring: LockRing
  let drain: Duration
  let load: @Sendable @concurrent (OwnershipLock) async throws -> Shard
  let answer: @Sendable @concurrent (Shard, String, Request) async throws -> Answer
  let unload: @Sendable @concurrent (Shard) async -> Void
  private let loaded: Locked<[LockTicket: Loaded]> = Locked([:])
  /// The shards whose last load failed; a `load` that renews its lock must back off too.
  private let failures: Locked<[String: (reason: String, delay: Duration)]> = Locked([:])

  func run(shards: [String]) async throws {
    let limit = node.watcherQueueLimit
    let shares = Locked(RequestShares(limit: limit, byteLimit: node.watcherQueueByteLimit))
    let (responder, _) = try node.startResponder(
      on: question.name,
      answerLimit: limit,
      overtime: max(drain, Responder.stuckThreshold)
    ) {
      await respond(to: $0, shares)
    }
    defer { node.hub.messages.changeReceivers { $0.remove(responder) } }
    try await ring.serve(shards, hold)
  }
}

// MARK: Shards

extension ShardServer {
  private func hold(_ lock: OwnershipLock) async {
    guard let shard = await loadUntilCancelled(lock) else { return }
    let gate = ShardGate(lock)
    loaded.withLock { $0[lock.ticket] = (shard, gate) }
    lock.changes.wake()
    lock.reportLoaded()
    await lock.waitUntilLost()
    await Task {
      await gate.close(drain: drain, on: node.loop)
      // Closing a node stands for a crash, which gives no chance to save.
      guard !node.hub.isClosed else { return }
      await ShardGate.$unloading.withValue(gate) { await unload(shard) }
    }.value
    // Release the shard after unlocking, since its deinitializer can take any time.
    withExtendedLifetime(shard) { loaded.withLock { $0[lock.ticket] = nil } }
  }

  private func loadUntilCancelled(_ lock: OwnershipLock) async -> Shard? {
    while lock.isInUse, !Task.isCancelled {
      let delay = failures.withLock { $0[lock.key]?.delay }
      do {
        if let delay { await node.loop.sleep(for: delay) }
        try Task.checkCancellation()
        let shard = try await load(lock)
        failures.withLock { $0[lock.key] = nil }
        return shard
      } catch {
        guard lock.isInUse || lock.isRenewing else { break }
        let next = delay.map { min($0 * 2, Self.retryDelays.upperBound) }
        failures.withLock { $0[lock.key] = ("\(error)", next ?? Self.retryDelays.lowerBound) }
        node.hub.failures.record(
          \.failedLoads,
          of: question.name,
          .warning,
          "a shard failed to load: this node keeps trying",
          ["shard": lock.key, "reason": "\(error)"]
        )
        lock.reportFailedLoad()
      }
    }
    if !lock.isRenewing { failures.withLock { $0[lock.key] = nil } }
    return nil
  }
}

// MARK: Requests

extension ShardServer {
  private func respond(to open: OpenQuestion, _ shares: Locked<RequestShares>) async -> CallResponse
  {
    let message = open.call.message
    guard let request = ShardRequest(message.payload) else {
      return .failure(NodeError(.invalidMessage, value: question.name, reason: "ask with a key"))
    }
    guard request.shardCount == question.shardCount else {
      return refusal("it has \(question.shardCount) shards, and the caller \(request.shardCount)")
    }
    // Otherwise a key could be in two shards.
    guard ring.usesPlacement else { return refusal("the servers differ in their number of shards") }
    let shard = NameKey(name: question.shard(of: request.key))
    guard let lock = ring.heldLock(of: shard.name) else { return .noListener }
    let ticket = shares.withLock {
      $0.admit(request, shard: shard, timeout: open.call.timeout, now: open.call.receivedAt)
    }
    guard let ticket else { return .busy }
    defer { shares.withLock { $0.release(ticket) } }
    do {
      let decoder = ReportingDecoder(question.base.request, hub: node.hub)
      let body = try decoder.decode(request.body, of: question.name, from: message.sender)
      return await ShardRequest.$currentDepth.withValue(request.depth) {
        await handle(body, in: request.lane, open, under: lock) { start, end in
          shares.withLock {
            $0.record(end.since(start), of: open.call.timeout, for: ticket, now: end)
          }
        }
      }
    } catch {
      return refusal("the request does not decode: \(error)")
    }
  }

  private func handle(
    _ request: Request,
    in lane: ShardRequest.Lane,
    _ open: OpenQuestion,
    under lock: OwnershipLock,
    recordTime: (_ start: Instant, _ end: Instant) -> Void
  ) async -> CallResponse {
    if lane.depth == .max, loaded.withLock({ $0[lock.ticket] })?.gate.isUnloadAsking == true {
      return refusal("\(lock.key) is being unloaded, and may be waiting for this request")
    }
    guard let (shard, gate) = await waitForAdmission(of: open, in: lane, under: lock) else {
      guard lock.isHeld else { return .noListener }
      guard lock.isInUse else { return refusal("\(lock.key) is still moving") }
      let failure = failures.withLock { $0[lock.key].map { "failed to load: \($0.reason)" } }
      return refusal("\(lock.key) \(failure ?? "is still loading")")
    }
    let start = MonotonicClock.now()
    let response: CallResponse
    do {
      let answer = try await answer(shard, lane.key.name, request)
      let bytes = try question.base.answer.encode(answer, for: question.name)
      response = .answer(ShardReply.answer(bytes).bytes)
    } catch {
      response = .failure(error)
    }
    if Task.isCancelled {
      // The handler may have changed the storage, but not the memory.
      gate.markOutdated(lane.key)
      lock.renew()
    } else {
      recordTime(start, MonotonicClock.now())
    }
    guard gate.end(open) else {
      let reason = "the lock or its drain period ended during the request"
      return .failure(NodeError(.lockNotHeld, value: lock.key, reason: reason))
    }
    return response
  }

  private func waitForAdmission(
    of open: OpenQuestion,
    in lane: ShardRequest.Lane,
    under lock: OwnershipLock
  ) async -> Loaded? {
    var admission: Loaded?
    func tryToEnter() -> Bool {
      guard admission == nil, lock.isHeld else { return true }
      admission = loaded.withLock { $0[lock.ticket] }.flatMap {
        $0.gate.admit(open, in: lane) ? $0 : nil
      }
      return admission != nil
    }
    // Give up early, so that the caller still learns that its request wasn't handled.
    let deadline = open.call.deadline - open.call.deadline.since(MonotonicClock.now()).eighth
    await lock.changes.wait(for: tryToEnter(), until: deadline, on: node.loop)
    return admission
  }

  private func refusal(_ reason: String) -> CallResponse {
    .answer(ShardReply.refusal(reason).bytes)
  }
}
