import GrapevineCore
import GrapevineHandOver
import GrapevineRequests
import GrapevineTransport

/// Runs a sharded service's `load`, `answer` and `unload`, and tells its ``Server`` of each step.
final class ShardServer<Request: Sendable, Answer: Sendable, Shard: Sendable>: Sendable {
  /// The arguments of `serve`.
  struct Program {
    let question: ShardedQuestion<Request, Answer>
    let handling: RequestHandling<Request>
    let drain: Duration?
    let load: @Sendable @concurrent (OwnershipLock, Parcel?) async throws -> Shard
    let answer: @Sendable @concurrent (Shard, String, Request) async throws -> Answer
    let unload: @Sendable @concurrent (Shard) async -> Void
    /// The name of the state that moves with a shard, and the closure that encodes it.
    var state: (name: String, encode: @Sendable @concurrent (Shard) async throws -> [UInt8])?
  }

  typealias Parcel = (bytes: [UInt8], sender: MemberID)

  private let program: Program
  private let node: Node
  private let ring: LockRing
  private let responder: Responder
  private let decoder: ReportingDecoder<Request>
  private let parcels: ShardParcels?

  init(_ program: Program, node: Node, ring: LockRing) {
    (self.program, self.node, self.ring) = (program, node, ring)
    var rules = node.serverRules(runLimit: program.handling.concurrencyLimit ?? .max)
    rules.shardCount = program.question.shardCount
    rules.ordersKeys = program.handling.ordersKeys
    let patience = TimeAmount(program.drain ?? HandOverTiming.defaultPatience)
    rules.overtime = max(patience, Server.stuckThreshold)
    responder = Responder(topic: ring.prefix, rules: rules, handler: nil, sender: node.sender)
    decoder = ReportingDecoder(program.question.base.request, hub: node.hub)
    parcels = program.state.map { ShardParcels(name: $0.name, node: node, ring: ring) }
  }

  func run(shards: [String]) async throws {
    node.start(responder)
    defer { node.hub.messages.changeReceivers { $0.remove(responder) } }
    func serve() async throws { try await ring.serve(shards, onGrant: follow, hold) }
    if let parcels { try await parcels.serve(during: serve) } else { try await serve() }
  }
}

// MARK: Shards

extension ShardServer {
  private func number(of lock: OwnershipLock) -> Int {
    Int(Substring(lock.key.utf8.dropFirst(ring.prefix.utf8.count + 1))) ?? 0
  }

  /// Accepts a shard's requests from the grant of its lock to its end.
  @Sendable private func follow(_ lock: OwnershipLock) {
    let number = number(of: lock)
    responder.change { state, _ in
      state.shards[number] = Responder.Shard(lock: lock)
      state.server.handleGrant(ofShard: number)
    }
    Task {
      await lock.waitForEnd()
      responder.change { state, now in
        guard state.shards[number]?.lock === lock else { return }
        state.server.handleLockEnd(ofShard: number, now: now)
      }
    }
  }

  @Sendable private func hold(_ lock: OwnershipLock) async {
    let number = number(of: lock)
    var parcel: Parcel?
    if let parcels { parcel = await Task { await parcels.fetch(for: lock) }.value }
    // If the shard moves on before it has loaded, the state goes along.
    parcels?.store(parcel?.bytes, under: lock)
    guard let shard = await loadUntilCancelled(lock, from: parcel.take()) else { return }
    parcels?.store(nil, under: lock)
    responder.change { state, now in
      state.shards[number]?.handler = { [self] in await handle($0, with: shard, under: lock) }
      state.server.handleLoaded(shard: number, now: now)
    }
    lock.reportLoaded()
    await lock.waitForEnd()
    await Task {
      var drained: Promise<Void>?
      let stopsAt = ring.handOverDeadline
      responder.change { state, now in
        drained = state.shards[number]?.drained
        let end = min(program.drain.map { now + $0 } ?? .never, stopsAt)
        state.server.drain(shard: number, until: end, now: now)
        state.server.advance(to: now)
      }
      await drained?.value {}
      // Closing a node stands for a crash, which gives no chance to save.
      guard !node.hub.isClosed else { return }
      let context = HandlerContext(.unload(shard: number), of: responder)
      await HandlerContext.$current.withValue(context) {
        await handOver(shard, under: lock)
        await program.unload(shard)
      }
    }.value
    // Release the shard after unlocking, since its deinitializer can take any time.
    withExtendedLifetime(shard) {
      responder.change { state, _ in state.shards[number]?.handler = nil }
    }
  }

  /// Keeps the shard's state for the next holder, unless it may be outdated.
  private func handOver(_ shard: Shard, under lock: OwnershipLock) async {
    guard let parcels, let encode = program.state?.encode, lock.isHeld, !lock.isRenewing,
      responder.read({ $0.isIntact(shard: number(of: lock)) })
    else { return }
    do {
      let bytes = try await encode(shard)
      guard bytes.count <= ShardParcels.sizeLimit, lock.isHeld else {
        let reason = "its state has \(bytes.count) bytes: it must have at most 1 GiB, and be ready "
        throw NodeError(.invalidValue, value: lock.key, reason: reason + "before the lock ends")
      }
      parcels.store(bytes, under: lock)
    } catch {
      parcels.report("\(error)", of: lock.key)
    }
  }

  private func loadUntilCancelled(_ lock: OwnershipLock, from parcel: Parcel?) async -> Shard? {
    let number = number(of: lock)
    defer { node.log.problems.end(.init(.stuck, ring.prefix, variant: "load")) }
    while lock.isInUse, !Task.isCancelled {
      do {
        let delay = responder.read { $0.loadDelay(ofShard: number) }
        if delay > .zero { await node.loop.sleep(for: Duration(delay)) }
        try Task.checkCancellation()
        return try await program.load(lock, parcel)
      } catch {
        guard lock.isInUse || lock.isRenewing else { break }
        let reason = "\(error)"
        responder.read { $0.setLoadFailure(reason, ofShard: number) }
        node.hub.failures.record(
          \.failedLoads,
          as: .init(.load, ring.prefix),
          .warning,
          "a shard failed to load: this node keeps trying",
          ["shard": lock.key, "reason": reason]
        )
        lock.reportFailedLoad()
      }
    }
    // A `load` that renews its lock must back off too.
    if !lock.isRenewing { responder.read { $0.setLoadFailure(nil, ofShard: number) } }
    return nil
  }
}

// MARK: Requests

extension ShardServer {
  private func handle(_ job: Job, with shard: Shard, under lock: OwnershipLock) async
    -> CallResponse
  {
    // Otherwise a key could be in two shards.
    guard ring.usesPlacement else {
      return ShardReply.refusal("the servers differ in their number of shards").response
    }
    guard let encoded = job.request, lock.isCovered else { return .noListener }
    let request: Request
    do {
      request = try decoder.decode(
        Array(encoded.body),
        of: ring.prefix,
        from: job.call.message.sender
      )
    } catch {
      return ShardReply.refusal("the request does not decode: \(error)").response
    }
    let onlyWaits = program.handling.onlyWaits(request)
    if onlyWaits {
      responder.update { $0.markOnlyWaiting(job, now: $1) }
    } else if program.handling.onlyReads(request) {
      responder.update { $0.markOnlyReading(job, now: $1) }
    } else if responder.read({ $0.hasReaders(before: job) }) {
      if let refusal = await responder.awaitReaders(job) { return refusal }
      guard lock.isCovered else { return .noListener }
    }
    let response: CallResponse
    do {
      let answer = try await program.answer(shard, encoded.key, request)
      let bytes = try program.question.base.answer.encode(answer, for: ring.prefix)
      response = ShardReply.answer(bytes).response
    } catch {
      // A wait that was cut short has changed nothing, so the caller may ask the next holder.
      guard !onlyWaits || !Task.isCancelled else { return .noListener }
      response = .failure(error)
    }
    guard lock.isCovered, responder.read({ $0.isInShard(job.number) }) else {
      let reason = "the lock or its drain period ended during the request"
      return .failure(NodeError(.lockNotHeld, value: lock.key, reason: reason))
    }
    return response
  }
}
