import GrapevineCore
import GrapevineHandOver
import GrapevineRequests
import GrapevineSharding
import GrapevineTransport

/// The node's API for sharded services, built on a lock ring and `ask`.
extension Node {
  /// Answers `question` for the shards that this node holds, until the node leaves.
  ///
  /// The members that make this call divide the shards evenly. Before a shard moves, its requests
  /// finish and the shard is unloaded. Requests that arrive meanwhile go to the next holder.
  ///
  /// The call returns when the node is about to leave and has handed over all its shards. The
  /// shards have the guarantees of ``withLocks(prefix:majorityOf:sharder:store:_:)``.
  ///
  /// - Parameters:
  ///   - question: The question, which counts as one of the ``lockRingLimit`` rings.
  ///   - handling: A limit on concurrent requests, and the requests that only read or wait.
  ///   - majorityOf: The most members that ever serve the question at once, or nil to let the
  ///     cluster choose voters. It can't be combined with `store`.
  ///   - drain: The maximum time that a move waits for a shard's requests and for `unload`, or nil
  ///     for no limit.
  ///   - store: The store that grants the locks, or nil for the default one.
  ///   - load: Returns the state of a shard that has arrived. The lock's key is the shard's name,
  ///     and its epoch is for fencing. If `load` throws, the shard goes to another server, and
  ///     this node tries again later.
  ///   - answer: Handles a request. By default, one key's requests run one at a time. A request is
  ///     cancelled when it has outlasted its caller's timeout by `drain` or else by 10 s, or when
  ///     the shard's lock ends. If it then throws, the shard is loaded again.
  ///   - unload: Called after a shard's last request. In a planned move, the node still holds the
  ///     lock. A node that was closed doesn't call it.
  /// - Throws: An error from etcd, or `CancellationError`. Also ``NodeError`` with one of these
  ///   codes:
  ///   - `invalidChange` if the number of shards is out of range or differs from that of another
  ///     server, if the limit in `handling` is below 1, and in the same cases as
  ///     ``lead(_:majorityOf:drain:store:_:)``.
  ///   - `invalidMessage` if the question's name is empty or too long.
  ///   - `left`, `nameTaken` or `closed` if the node is no longer active.
  ///   - `cancelled` if the task is cancelled before the node has tried its seeds.
  public func serve<Request, Answer, Shard: Sendable>(
    _ question: ShardedQuestion<Request, Answer>,
    handling: RequestHandling<Request> = RequestHandling(),
    majorityOf: Int? = nil,
    drain: Duration? = nil,
    store: (any LockStore)? = nil,
    // Without `@concurrent`, passing an actor's initializer crashes the Swift 6.3 compiler.
    load: @escaping @Sendable @concurrent (OwnershipLock) async throws -> Shard,
    answer: @escaping @Sendable @concurrent (Shard, _ key: String, Request) async throws -> Answer,
    unload: @escaping @Sendable @concurrent (Shard) async -> Void = { _ in }
  ) async throws {
    let program = ShardServer.Program(
      question: question,
      handling: handling,
      drain: drain,
      load: { lock, _ in try await load(lock) },
      answer: answer,
      unload: unload
    )
    try await serve(program, majorityOf: majorityOf, store: store)
  }

  /// Answers `question` like ``serve(_:handling:majorityOf:drain:store:load:answer:unload:)``, and
  /// hands each shard's state to its next holder.
  ///
  /// In a planned move, `handOver` runs after the shard's last request and before `unload`. Its
  /// result of up to 1 GiB goes to the next holder only, whose `load` gets it.
  ///
  /// `load` gets nil after a crash, and whenever the value could be outdated. That is also so if
  /// the former holder has another name for `state`, or the value doesn't decode. Only the
  /// cluster's own locks can tell who held a shard last, so this call takes no `store`.
  public func serve<Request, Answer, Shard: Sendable, State>(
    _ question: ShardedQuestion<Request, Answer>,
    handingOver state: ClusterKey<State>,
    handling: RequestHandling<Request> = RequestHandling(),
    majorityOf: Int? = nil,
    drain: Duration? = nil,
    load: @escaping @Sendable @concurrent (OwnershipLock, State?) async throws -> Shard,
    answer: @escaping @Sendable @concurrent (Shard, _ key: String, Request) async throws -> Answer,
    handOver: @escaping @Sendable @concurrent (Shard) async throws -> State,
    unload: @escaping @Sendable @concurrent (Shard) async -> Void = { _ in }
  ) async throws {
    let decoder = ReportingDecoder(state.codec, hub: hub)
    let program = ShardServer.Program(
      question: question,
      handling: handling,
      drain: drain,
      load: { lock, parcel in
        let value = parcel.flatMap { try? decoder.decode($0, of: state.name, from: $1) }
        return try await load(lock, value)
      },
      answer: answer,
      unload: unload,
      state: (state.name, { try state.codec.encode(await handOver($0), for: state.name) })
    )
    try await serve(program, majorityOf: majorityOf, store: nil)
  }

  private func serve<Request, Answer, Shard>(
    _ program: ShardServer<Request, Answer, Shard>.Program,
    majorityOf: Int?,
    store: (any LockStore)?
  ) async throws {
    let question = program.question
    try question.validate()
    try program.handling.validate()
    let shards = (0..<question.shardCount).map(question.shardName)
    var rules = try RingRules(prefix: question.name, sharing: shards, majorityOf: majorityOf)
    rules.loadsKeys = true
    let ring = try LockRing(node: self, rules: rules, drain: program.drain, store: store)
    services.withLock { $0.append(ring) }
    defer { services.withLock { $0.remove(ring) } }
    try await waitForSeeds()
    let others = runtime.inspectEngine { $0.snapshot(of: LockScope(prefix: rules.prefix), now: $1) }
    if let member = rules.firstDissenter(in: others) {
      throw NodeError(
        .invalidChange,
        value: "\(shards.count) shards",
        reason: "\(member) divides “\(question.name)” differently: "
          + "stop all its servers before you change the number"
      )
    }
    try await ring.run { try await ShardServer(program, node: self, ring: $0).run(shards: shards) }
  }

  /// Asks the member that holds `key`, and returns its answer.
  ///
  /// This node doesn't have to serve the question. While the key's shard moves or loads, the call
  /// waits. The request is handled at most once.
  ///
  /// - Throws: ``NodeError``, whose ``NodeError/mayHaveBeenHandled`` says whether it is safe to ask
  ///   again. The code is one of these:
  ///   - `notHandled` if the shard wasn't available in time, or its holder refused the request.
  ///   - `sendFailed` if the handler threw, or no valid answer arrived.
  ///   - `queueFull` if the send queue stayed full until the timeout.
  ///   - `invalidValue`, `invalidMessage` or `invalidChange` if the request, the key or the
  ///     question is invalid. A key can have up to 65,535 bytes.
  ///   - `left`, `nameTaken` or `closed` if the node is no longer active.
  ///   - `cancelled` if the task is cancelled.
  public func ask<Request, Answer>(
    _ question: ShardedQuestion<Request, Answer>,
    _ request: Request,
    key: String,
    timeout: Duration = .seconds(10)
  ) async throws(NodeError) -> Answer {
    try question.validate()
    guard key.utf8.count <= ShardRequest.keySizeLimit else {
      throw NodeError(
        .invalidMessage,
        value: String(decoding: key.utf8.prefix(64), as: UTF8.self) + "…",
        reason:
          "the key has \(key.utf8.count) bytes: at most \(ShardRequest.keySizeLimit) are allowed"
      )
    }
    let body = try question.base.request.encode(request, for: question.name)
    let (count, depth) = (question.shardCount, HandlerContext.current?.nextDepth ?? 0)
    let request = ShardRequest(shardCount: count, key: key, depth: depth, body: body[...])
    let target = Outgoing.Target.shard(request.shard, among: count)
    let call = Outgoing(request.bytes, on: question.name, to: target, timeout, .wait)
    return try decode(await sender.answer(to: call, key: key), answering: question.base)
  }
}
