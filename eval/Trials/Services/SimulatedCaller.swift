import GrapevineCore
import GrapevineHandOver
import GrapevineRequests
import GrapevineSimulation

/// Drives the ``Caller`` of a simulated process.
final class SimulatedCaller {
  private unowned let trial: ServiceTrial
  private let worker: SimulatedWorker
  private var caller: Caller = Caller()
  private var completions: [Int: (CallResult) -> Void] = [:]
  private var lastTicket: Int = 0
  private var wakesAt: Instant = .never

  init(_ worker: SimulatedWorker, in trial: ServiceTrial) {
    (self.worker, self.trial) = (worker, trial)
  }

  /// Makes a planned request, from the handler of `parent` if there is one, and returns its ticket.
  @discardableResult
  func ask(_ index: Int, within parent: Job? = nil, then completion: @escaping (CallResult) -> Void)
    -> Int
  {
    let plan = trial.requests[index]
    var (payload, target) = (
      Array("\(index)".utf8), Outgoing.Target.member(trial.name(ofServerFor: plan))
    )
    if let count = trial.service.shardCount {
      let depth = parent?.nextDepth ?? 0
      let request = ShardRequest(
        shardCount: count,
        key: "\(plan.key)",
        depth: depth,
        body: payload[...]
      )
      (payload, target) = (request.bytes, .shard(request.shard, among: count))
    }
    let deadline = worker.now.advanced(by: plan.timeout)
    var message = Outgoing(payload, on: trial.rules.prefix, to: target, deadline: deadline)
    message.isNested = parent != nil
    message.context = parent?.chain.context(withTrace: []) ?? []
    return submit(message) { [trial] in
      trial.record($0, of: index)
      completion($0)
    }
  }

  func respond(_ response: CallResponse, to call: IncomingCall) {
    let target = Outgoing.Target.caller(of: call, response)
    _ = submit(Outgoing([], on: call.message.topic, to: target, deadline: call.deadline)) { _ in }
  }

  func cancel(_ ticket: Int) {
    guard let completion = completions.removeValue(forKey: ticket) else { return }
    let wasSent = trial.simulation.mutate(worker.node) { engine, _ in caller.cancel(ticket, &engine)
    }
    worker.schedule(after: .zero) { completion(.cancelled(wasSent: wasSent)) }
  }

  func handle(_ event: MessageEvent) {
    if case .outcome(let id, let outcome) = event {
      caller.handle(outcome, of: id, now: worker.now)
    }
    if case .progress = event { caller.handleProgress() }
    flush()
  }

  func handleMemberChange() {
    worker.schedule(after: .zero) { [self] in
      caller.membersVersion += 1
      if caller.isWaiting { advance() }
    }
  }

  private func submit(_ message: Outgoing, _ completion: @escaping (CallResult) -> Void) -> Int {
    lastTicket += 1
    completions[lastTicket] = completion
    trial.simulation.mutate(worker.node) { caller.submit(message, as: lastTicket, &$0, now: $1) }
    flush()
    return lastTicket
  }

  private func advance() {
    trial.simulation.mutate(worker.node) { caller.advance(&$0, now: $1) }
    flush()
  }

  private func flush() {
    for case .report(let ticket, let result) in caller.takeActions() {
      guard let completion = completions.removeValue(forKey: ticket) else { continue }
      worker.schedule(after: .zero) { completion(result) }
    }
    let deadline = caller.hasWork ? worker.now : caller.nextDeadline
    guard deadline < wakesAt else { return }
    wakesAt = deadline
    worker.schedule(after: Duration(deadline.since(worker.now))) { [self] in
      guard wakesAt == deadline else { return }
      wakesAt = .never
      advance()
    }
  }
}
