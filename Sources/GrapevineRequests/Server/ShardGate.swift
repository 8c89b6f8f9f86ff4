import GrapevineCore

/// The state of one shard on a server, which decides whose handlers may start.
struct ShardGate: Sendable {
  var hasLock: Bool = false
  var isLoaded: Bool = false
  /// Set from the start of the drain period until the next lock.
  var move: ShardMove?
  /// The keys whose requests were cancelled halfway; they wait for the next load.
  var outdatedKeys: Set<UInt64> = []
  /// The number of open requests that `unload` has made.
  var unloadCallCount: Int = 0
  /// Why the last load has failed, and how long the next one must wait.
  var failure: (reason: String, delay: TimeAmount)?
  var line: Line = Line()

  /// Why a request has to wait, as the end of a sentence about the shard.
  var obstacle: String {
    guard outdatedKeys.isEmpty else { return "waits for its handlers, and will be loaded again" }
    guard move == nil, !isLoaded else { return "is still moving" }
    return failure.map { "failed to load: \($0.reason)" } ?? "is still loading"
  }

  func admits(_ request: ShardRequest, now: Instant) -> Bool {
    if Mutation.serviceOutlastsUnload.isEnabled, move != nil { return true }
    return isLoaded && move?.admits(request, now: now) != false
      && !outdatedKeys.contains(request.keyHash)
  }
}

/// Follows the handlers that a move waits for, and decides which others may still start.
struct ShardMove: Sendable {
  /// When the move gives up on its handlers; the rest of the drain period is for `unload`.
  let deadline: Instant
  private let startedAt: Instant
  /// The time by which new requests should have ended.
  private let closesAt: Instant
  /// The number of handlers from before the move, and of later ones that take long, by key.
  private(set) var slowKeys: [UInt64: Int] = [:]
  /// The number of handlers, by depth.
  private var depthCounts: [UInt8: Int] = [:]
  /// The longest time that a handler has taken which began during the move.
  private var longestTime: TimeAmount = .zero

  init(until end: Instant, now: Instant) {
    let drain = end == .never ? .zero : end.since(now)
    startedAt = now
    deadline = Mutation.serviceSkipsDrain.isEnabled ? now : end - drain.eighth
    closesAt = deadline - drain.eighth.quarter
  }

  var isDone: Bool { depthCounts.isEmpty }

  func admits(_ request: ShardRequest, now: Instant) -> Bool {
    // A running request may be waiting for a deeper one.
    if depthCounts.contains(where: { $0.key < request.depth }) { return true }
    // The move must wait for the slow keys anyway, so they needn't pause the others.
    return !slowKeys.isEmpty && slowKeys[request.keyHash] == nil
      && now.advanced(by: 2 * longestTime) < closesAt
  }

  /// Returns when a handler counts as slow, in a move that would wait for it without limit.
  ///
  /// Each such handler that ends doubles that time, so the move ends if all handlers do.
  func slowTime(ofHandlerSince start: Instant) -> Instant {
    deadline < .never ? .never : start.advanced(by: max(Server.stuckThreshold, 2 * longestTime))
  }

  /// Counts a handler in, or with a factor of -1 out.
  mutating func add(_ request: ShardRequest, isSlow: Bool, _ factor: Int) {
    func add(to count: inout Int?) { count = count == -factor ? nil : (count ?? 0) + factor }
    add(to: &depthCounts[request.depth])
    if isSlow { add(to: &slowKeys[request.keyHash]) }
  }

  mutating func recordRun(since start: Instant, now: Instant) {
    if start >= startedAt { longestTime = max(longestTime, now.since(start)) }
  }
}
