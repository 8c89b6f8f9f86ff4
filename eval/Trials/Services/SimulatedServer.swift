import GrapevineCore
import GrapevineHandOver
import GrapevineRequests
import GrapevineSimulation

/// A simulated process of a service, which drives a ``Server`` and plays the program's handlers.
final class SimulatedServer {
  private struct HandlerError: Error {}

  private struct Run {
    let job: Job
    let index: Int
    let startedAt: Instant
    /// The ticket of the call that the handler waits for.
    var ticket: Int?
    /// Whether the handler is in a step that cancellation doesn't end.
    var isWriting: Bool = false
  }

  let worker: SimulatedWorker
  let caller: SimulatedCaller
  private unowned let trial: ServiceTrial
  private var server: Server
  private var pool: SimulatedPool
  private var loaders: SimulatedPool
  private var runs: [Int: Run] = [:]
  /// For each key of an ordered service, the handlers that run and the last to have started.
  private var turns: [Int: (running: [Int], lastNumber: Int)] = [:]
  /// The locks whose work runs, by shard.
  private var tickets: [Int: LockTicket] = [:]
  private(set) var loadedShards: Set<Int> = []
  private var ledgers: [Int: SimulatedBank.Ledger] = [:]
  private var wakesAt: Instant = .never

  init(node: Int, rules: ServerRules, in trial: ServiceTrial) {
    self.trial = trial
    worker = SimulatedWorker(node: node, in: trial)
    caller = SimulatedCaller(worker, in: trial)
    server = Server(rules)
    pool = SimulatedPool(size: trial.service.poolSize)
    loaders = SimulatedPool(size: trial.service.loaderCount)
  }

  var isIdle: Bool { server.isIdle }

  func handle(_ event: EngineEvent) {
    worker.handle(event)
    switch event {
    case .message(.call(let call)):
      worker.schedule(after: .zero) { [self] in update { $0.receive(call, now: $1) } }
    case .message(let event): worker.schedule(after: .zero) { [caller] in caller.handle(event) }
    case .member, .peerChanged: caller.handleMemberChange()
    default: break
    }
  }

  private func update(_ body: (inout Server, Instant) -> Void) {
    body(&server, worker.now)
    for action in server.takeActions() { perform(action) }
    guard case let deadline = server.nextDeadline, deadline < wakesAt else { return }
    wakesAt = deadline
    worker.schedule(after: Duration(deadline.since(worker.now))) { [self] in
      guard wakesAt == deadline else { return }
      wakesAt = .never
      update { $0.advance(to: $1) }
    }
  }

  private func perform(_ action: ServerAction) {
    switch action {
    case .start(let job): start(job)
    case .resume(let number, let refusal):
      worker.schedule(after: .zero) { [self] in
        guard let run = runs[number] else { return }
        if let refusal { end(number, succeeds: false, refusal: refusal) } else { work(on: run) }
      }
    case .cancel(let number):
      guard runs[number]?.isWriting != true else { return }
      leaveTurn(number)
      if let ticket = runs[number]?.ticket { caller.cancel(ticket) }
      worker.schedule(after: .zero) { [self] in end(number, succeeds: false) }
    case .refuse(let call, let response): caller.respond(response, to: call)
    case .unload(let shard):
      loadedShards.remove(shard)
      if let ticket = tickets[shard] { worker.finish(ticket, after: .milliseconds(20)) }
    case .reload(let shard):
      trial.report.reloadCount += 1
      if let ticket = tickets[shard] { worker.update { $0.drain(ticket, now: $1) } }
    case .reportStuck: break
    }
  }

  private func schedule(at time: Instant, _ step: @escaping () -> Void) {
    worker.schedule(after: Duration(time.since(trial.simulation.now)), step)
  }
}

// MARK: Shards

extension SimulatedServer {
  func load(_ shard: Int, under ticket: LockTicket) {
    tickets[shard] = ticket
    trial.report.loadCount += 1
    update { server, _ in server.handleGrant(ofShard: shard) }
    let time = (shard == 0 ? trial.service.largeLoadTime : nil) ?? trial.service.loadTime
    schedule(at: loaders.end(ofQuery: time, in: trial)) { [self] in
      guard let work = worker.work.first(where: { $0.ticket == ticket && $0.cancelledAt == nil })
      else { return }
      ledgers[shard] = trial.bank.load(shard, epoch: work.epoch)
      loadedShards.insert(shard)
      update { $0.handleLoaded(shard: shard, now: $1) }
      worker.update { $0.handleLoaded(ticket, now: $1) }
    }
  }

  func drain(_ shard: Int, under ticket: LockTicket) {
    guard loadedShards.contains(shard) else { return worker.finish(ticket, after: .zero) }
    update { $0.drain(shard: shard, until: .never, now: $1) }
  }

  func endLock(of shard: Int, _ ticket: LockTicket) {
    if tickets[shard] == ticket { update { $0.handleLockEnd(ofShard: shard, now: $1) } }
  }
}

// MARK: Handlers

extension SimulatedServer {
  private func start(_ job: Job) {
    let body = job.request?.body ?? job.call.message.payload[...]
    guard let index = Int(String(decoding: body, as: UTF8.self)) else { return }
    runs[job.number] = Run(job: job, index: index, startedAt: worker.now)
    if let shard = job.request?.shard, !loadedShards.contains(shard) {
      trial.fail(.unload, worker.node, "runs request \(index), but shard \(shard) isn't loaded")
    }
    checkArrival(of: job, index)
    worker.schedule(after: .microseconds(20)) { [self] in
      guard let run = runs[job.number] else { return }
      if case .poll = trial.requests[index].work, trial.service.declaresPolls {
        update { $0.markOnlyWaiting(job, now: $1) }
      } else if onlyReads(index) {
        update { $0.markOnlyReading(job, now: $1) }
      } else if server.hasReaders(before: job) {
        return update { $0.awaitReaders(job, now: $1) }
      }
      work(on: run)
    }
  }

  private func onlyReads(_ index: Int) -> Bool {
    switch trial.requests[index].work {
    case .memory, .report: trial.service.ordersKeys
    default: false
    }
  }

  private func work(on run: Run) {
    let job = run.job
    trial.recordRun(of: run.index, at: worker.node)
    var doneAt = trial.simulation.now
    if case .poll = trial.requests[run.index].work {} else { enterTurn(run.index) }
    switch trial.requests[run.index].work {
    case .deposit(let time): return deposit(run, taking: time)
    case .memory: doneAt = doneAt.advanced(by: trial.service.memoryTime)
    case .error: return end(job.number, succeeds: false)
    case .query(let time): doneAt = pool.end(ofQuery: time, in: trial)
    case .report(let time), .poll(let time): doneAt = doneAt.advanced(by: time)
    case .nested(let inner):
      update { $0.changeCallCount(of: job.number, by: 1, now: $1) }
      let ticket = caller.ask(inner, within: job) { [unowned self] result in
        update { $0.changeCallCount(of: job.number, by: -1, now: $1) }
        end(job.number, succeeds: result.isAnswer)
      }
      runs[job.number]?.ticket = ticket
      return
    }
    schedule(at: doneAt) { [self] in end(job.number, succeeds: true) }
  }

  /// Reads a balance, and sends the new one after half of `time`; it lands even after a crash.
  private func deposit(_ run: Run, taking time: TimeAmount) {
    guard let ledger = run.job.request.flatMap({ ledgers[$0.shard] }) else { return }
    let (account, simulation) = (trial.requests[run.index].key, trial.simulation)
    let balance = ledger.balances[account, default: []] + [run.index]
    runs[run.job.number]?.isWriting = true
    worker.schedule(after: Duration(time.half)) { [self] in
      simulation.schedule(at: simulation.now.advanced(by: time.half)) { [self] _ in
        let isSaved = trial.bank.save(balance, of: account, from: ledger)
        worker.schedule(after: .zero) { [self] in
          if isSaved { ledger.balances[account] = balance }
          end(run.job.number, succeeds: isSaved)
        }
      }
    }
  }

  private func end(_ number: Int, succeeds: Bool, refusal: CallResponse? = nil) {
    leaveTurn(number)
    guard let run = runs.removeValue(forKey: number) else { return }
    let isValid = succeeds && (run.job.request == nil || server.isInShard(number))
    if let refusal {
      caller.respond(refusal, to: run.job.call)
    } else if case .poll = trial.requests[run.index].work, trial.service.declaresPolls, !succeeds {
      // The program has said that this run counts for nothing.
      trial.requests[run.index].runCount = 0
      if worker.now < run.job.call.deadline { caller.respond(.noListener, to: run.job.call) }
    } else if worker.now < run.job.call.deadline {
      let response = isValid ? ShardReply.answer([]).response : .failure(HandlerError())
      caller.respond(response, to: run.job.call)
    }
    update {
      $0.handleEnd(
        of: number,
        time: $1.since(run.startedAt),
        hasThrown: !succeeds && refusal == nil,
        now: $1
      )
    }
  }

  /// Whether to check the order of a key's requests; a bank has its deposits for that.
  private var checksTurns: Bool { trial.service.ordersKeys && trial.service.bank == nil }

  private func checkArrival(of job: Job, _ index: Int) {
    guard checksTurns, case let plan = trial.requests[index], plan.offset != nil else { return }
    if exchange(&turns[plan.key, default: ([], 0)].lastNumber, with: job.number) > job.number {
      trial.fail(.order, worker.node, "runs request \(index) after a later arrival")
    }
  }

  private func enterTurn(_ index: Int) {
    guard checksTurns, case let key = trial.requests[index].key else { return }
    let other = turns[key]?.running.first {
      !trial.request($0, leadsTo: index) && !(onlyReads($0) && onlyReads(index))
    }
    if let other {
      trial.fail(.order, worker.node, "runs request \(index) beside request \(other)")
    }
    turns[key, default: ([], 0)].running.append(index)
  }

  private func leaveTurn(_ number: Int) {
    guard let index = runs[number]?.index else { return }
    turns[trial.requests[index].key]?.running.removeAll { $0 == index }
  }
}

extension CallResult {
  var isAnswer: Bool { if case .answered = self { true } else { false } }
}
