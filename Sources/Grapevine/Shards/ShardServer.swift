import GrapevineCore
import GrapevineTransport

/// Keeps the shards that this node holds loaded, and passes each request to its shard.
struct ShardServer<Request: Sendable, Answer: Sendable, Shard: Sendable>: Sendable {
  private enum Entry {
    case failed(reason: String)
    case loaded(Shard, ShardGate)
  }

  /// The shortest and the longest time between two attempts to load a shard.
  private static var retryDelays: ClosedRange<Duration> { .milliseconds(100) ... .seconds(5) }

  let question: ShardedQuestion<Request, Answer>
  let node: Node
  let ring: LockRing
  let drain: Duration
  let load: @Sendable @concurrent (OwnershipLock) async throws -> Shard
  let answer: @Sendable @concurrent (Shard, String, Request) async throws -> Answer
  let unload: @Sendable @concurrent (Shard) async -> Void
  private let entries: Locked<[ObjectIdentifier: Entry]> = Locked([:])

  func run(shards: [String]) async throws {
    let limit = node.watcherQueueLimit
    let shares = Locked(RequestShares(limit: limit, byteLimit: node.watcherQueueByteLimit))
    let (responder, _) = try node.startResponder(on: question.name, answerLimit: limit) {
      await respond(to: $0, shares)
    }
    defer { node.hub.messages.changeReceivers { $0.remove(responder) } }
    try await ring.serve(shards, hold)
  }
}

// MARK: Shards

extension ShardServer {
  private func hold(_ lock: OwnershipLock) async {
    defer { setEntry(nil, of: lock) }
    guard let shard = await loadUntilCancelled(lock) else { return }
    let gate = ShardGate(lock)
    setEntry(.loaded(shard, gate), of: lock)
    await lock.waitUntilLost()
    await Task {
      await gate.close(drain: drain, on: node.loop)
      await unload(shard)
    }.value
  }

  private func loadUntilCancelled(_ lock: OwnershipLock) async -> Shard? {
    var delay = Self.retryDelays.lowerBound
    while !Task.isCancelled {
      do {
        return try await load(lock)
      } catch {
        guard lock.isInUse else { break }
        setEntry(.failed(reason: "\(error)"), of: lock)
        node.log.write(
          delay == Self.retryDelays.lowerBound ? .warning : .debug,
          "a shard failed to load: this node keeps trying",
          ["shard": lock.key, "reason": "\(error)"]
        )
      }
      await node.loop.sleep(for: delay)
      delay = min(delay * 2, Self.retryDelays.upperBound)
    }
    return nil
  }

  private func entry(of lock: OwnershipLock) -> Entry? {
    entries.withLock { $0[ObjectIdentifier(lock)] }
  }

  private func setEntry(_ entry: Entry?, of lock: OwnershipLock) {
    // Release the shard after unlocking, since its deinitializer can take any time.
    let previous = entries.withLock { exchange(&$0[ObjectIdentifier(lock)], with: entry) }
    withExtendedLifetime(previous) { lock.changes.wake() }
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
    let (key, shard) = (NameKey(name: request.key), NameKey(name: question.shard(of: request.key)))
    let size = message.payload.count
    guard let lock = ring.heldLock(of: shard.name) else { return .noListener }
    guard shares.withLock({ $0.admit(size: size, key: key, shard: shard) }) else { return .busy }
    defer { shares.withLock { $0.release(size: size, key: key, shard: shard) } }
    do {
      let decoder = ReportingDecoder(question.base.request, hub: node.hub)
      let body = try decoder.decode(request.body, of: question.name, from: message.sender)
      return await handle(body, for: key, open, under: lock)
    } catch {
      return refusal("the request does not decode: \(error)")
    }
  }

  private func handle(
    _ request: Request,
    for key: NameKey,
    _ open: OpenQuestion,
    under lock: OwnershipLock
  ) async -> CallResponse {
    guard let (shard, gate) = await waitForAdmission(of: open, key: key, under: lock) else {
      guard lock.isHeld else { return .noListener }
      switch entry(of: lock) {
      case nil: return refusal("\(lock.key) is still loading")
      case .failed(let reason): return refusal("\(lock.key) failed to load: \(reason)")
      case .loaded: return refusal("the move of \(lock.key) waits for earlier requests")
      }
    }
    do {
      let answer = try await answer(shard, key.name, request)
      guard gate.end(open) else {
        throw NodeError(.lockNotHeld, value: lock.key, reason: "the lock ended during the request")
      }
      let bytes = try question.base.answer.encode(answer, for: question.name)
      return .answer(ShardReply.answer(bytes).bytes)
    } catch {
      _ = gate.end(open)
      return .failure(error)
    }
  }

  private func waitForAdmission(of open: OpenQuestion, key: NameKey, under lock: OwnershipLock)
    async -> (Shard, ShardGate)?
  {
    var admission: (Shard, ShardGate)?
    func tryToEnter() -> Bool {
      guard admission == nil, lock.isHeld else { return true }
      if case .loaded(let shard, let gate) = entry(of: lock), gate.admit(open, key: key) {
        admission = (shard, gate)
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
