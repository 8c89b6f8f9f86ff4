package import GrapevineCore

/// The state machine that starts, refuses and cancels the requests of one topic.
///
/// It has no task, clock or mutex. After each input, the driver calls ``takeActions()``.
/// ``nextDeadline`` says when to call ``advance(to:)``.
///
/// A request waits for its shard (`+Shards`), then for its key's turn (`+Turns`), and then for room
/// among the handlers (`+Queue`). A plain question skips the first two.
package struct Server: Sendable {
  let rules: ServerRules
  var requests: [Int: OpenRequest] = [:]
  var counts: RequestCounts = RequestCounts()
  var shares: RequestShares
  var gates: [ShardGate]
  var turns: [UInt64: KeyTurn] = [:]
  var queue: Line = Line()
  /// The longest timeout that has expired in the queue since it was last empty.
  var expiredTimeout: TimeAmount = .zero
  var window: RunWindow = RunWindow()
  var evidence: PoolEvidence = PoolEvidence()
  var pool: PoolLimit?
  /// The start and the end of the last handler that returned by itself after its timeout.
  var lastLateRun: Range<Instant>?
  var deadlines: Deadlines = Deadlines()
  var actions: [ServerAction] = []
  var now: Instant = .zero
  private var lastNumber: Int = 0

  package init(_ rules: ServerRules) {
    self.rules = rules
    shares = RequestShares(rules)
    gates = Array(repeating: ShardGate(), count: rules.shardCount ?? 0)
  }
}

// MARK: Inputs

extension Server {
  /// Accepts or refuses a call, and returns false if a limit on open requests was reached.
  @discardableResult
  package mutating func receive(_ call: IncomingCall, now: Instant) -> Bool {
    let request = rules.shardCount == nil ? nil : ShardRequest(call.message.payload)
    if let response = objection(to: request, on: call.message.topic) {
      actions.append(.refuse(call, response))
      return true
    }
    guard hasRoom(for: call, request) else {
      var response = CallResponse.busy
      // Requests also pile up in front of a shard that doesn't load, which has its own report.
      response.isOverload = request.map { gates[$0.shard].isLoaded } ?? true
      actions.append(.refuse(call, response))
      return false
    }
    withInput(now) { server in
      server.lastNumber += 1
      let (number, takesTurn) = (server.lastNumber, server.rules.ordersKeys)
      let job = Job(number: number, call: call, request: request, takesTurn: takesTurn)
      server.requests[number] = OpenRequest(job: job)
      server.counts.add(OpenRequest(job: job), 1)
      if let request { server.shares.add(request, 1) }
      server.admit(job)
    }
    return true
  }

  /// Runs the timers that are due.
  package mutating func advance(to now: Instant) {
    withInput(now) { server in
      while let number = server.deadlines.popDue(at: server.now) {
        guard let request = server.requests[number] else { continue }
        if request.stage == .running {
          server.checkHandler(request)
        } else {
          server.expire(request)
        }
      }
    }
  }

  /// Refuses the requests whose handlers haven't started.
  package mutating func refuseWaiting(now: Instant) {
    withInput(now) { $0.sendAway { _ in true } }
  }

  /// Refuses the waiting requests, and cancels all handlers.
  package mutating func stop(now: Instant) {
    withInput(now) { server in
      server.sendAway { _ in true }
      for request in server.requests(where: { _ in true }) {
        server.cancel(request.job.number)
        server.deadlines.set(now, for: request.job.number)
      }
    }
  }
}

// MARK: Outputs

extension Server {
  package mutating func takeActions() -> [ServerAction] { exchange(&actions, with: []) }

  package var nextDeadline: Instant {
    let opensAt = queue.isEmpty || now >= window.opensAt ? .never : window.opensAt
    return min(deadlines.next, pool?.endsAt ?? .never, opensAt)
  }

  /// The number of requests whose handlers haven't started.
  package var waitingCount: Int { counts.waiting.count }

  package var hasStuckHandlers: Bool { counts.abandoned > 0 }

  /// Whether no request is open, apart from abandoned ones.
  package var isIdle: Bool { requests.count == counts.abandoned }
}

// MARK: Bookkeeping

extension Server {
  var runLimit: Int { rules.runLimit ?? min(window.limit(at: now), rules.queueLimit.count) }

  mutating func withInput(_ time: Instant, _ body: (inout Self) -> Void) {
    now = max(now, time)
    if now >= pool?.endsAt ?? .never { pool = nil }
    body(&self)
    startQueued()
  }

  /// Modifies a request, and keeps the counts right.
  mutating func change(_ number: Int, _ body: (inout OpenRequest) -> Void) {
    guard let index = requests.index(forKey: number) else { return }
    counts.add(requests.values[index], -1)
    body(&requests.values[index])
    counts.add(requests.values[index], 1)
  }

  mutating func remove(_ job: Job) {
    guard let request = requests.removeValue(forKey: job.number) else { return }
    counts.add(request, -1)
    deadlines.set(.never, for: job.number)
    if let request = job.request { shares.add(request, -1) }
  }

  /// Returns the matching requests in the order of their arrival; O(n log n).
  func requests(where isIncluded: (OpenRequest) -> Bool) -> [OpenRequest] {
    requests.map(\.value).filter(isIncluded).sorted { $0.job.number < $1.job.number }
  }

  private func hasRoom(for call: IncomingCall, _ request: ShardRequest?) -> Bool {
    if let request { return shares.hasRoom(for: request) }
    let (count, size) = counts.waiting
    return count < rules.queueLimit.count
      && (count == 0 || size + call.message.payload.count <= rules.queueLimit.size)
  }
}
