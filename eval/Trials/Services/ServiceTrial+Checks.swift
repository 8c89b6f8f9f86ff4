import GrapevineCore
import GrapevineRequests
package import GrapevineSimulation

extension ServiceTrial {
  enum Guarantee: String {
    case harmlessness = "a service that fails no request without the protection fails none with it"
    case recovery = "the protection prolongs failures by at most five timeouts"
    case once = "a request is handled at most once"
    case honesty = "a request that counts as not handled never reaches a handler"
    case unload = "handlers run only between a shard's load and its unload"
    case order =
      "a key's requests start in the order of their arrival, and only reads overlap"
    case moves = "a planned move fails no request that has ample time"
    case capacity = "overload leaves most of the capacity, and reloads no shard"
    case deposits = "no acknowledged deposit is lost"
    case progress = "requests, loads and rollouts come to an end"
  }

  /// Runs a service with and without its protection, and checks that the protection does no harm.
  package static func compare(_ service: OrdinaryService, trace: Trace? = nil) throws -> (
    protected: Report, control: Report
  ) {
    let trial = try ServiceTrial(service, trace: trace)
    let (protected, control) = try (trial.run(), ServiceTrial(service, isProtected: false).run())
    if control.failureCount == 0, protected.failureCount > 0 {
      trial.fail(.harmlessness, 0, "\(protected.failureCount) requests have failed")
    } else if service.recovers, protected.lastFailure > control.lastFailure + 5 * service.timeout {
      let time = (protected.lastFailure - control.lastFailure).wholeMilliseconds
      trial.fail(.recovery, 0, "requests have failed for \(time) ms longer")
    } else if protected.startupTime > control.startupTime {
      trial.fail(.harmlessness, 0, "the start took \(protected.startupTime.wholeMilliseconds) ms")
    }
    if let violation = trial.simulation.violation { throw violation }
    return (protected, control)
  }

  func recordRun(of index: Int, at node: Int) {
    requests[index].runCount += 1
    if requests[index].runCount > 1 { fail(.once, node, "runs request \(index) again") }
    if requests[index].isDenied { fail(.honesty, node, "runs request \(index) after all") }
  }

  func record(_ result: CallResult, of index: Int) {
    let (request, now) = (requests[index], simulation.now)
    requests[index].isDenied = !result.mayHaveBeenHandled
    requests[index].isAnswered = result.isAnswer
    if !result.mayHaveBeenHandled, request.runCount > 0 {
      fail(.honesty, 0, "request \(index) has run, but its result is \(result)")
    }
    guard let offset = request.offset else { return }
    report.requestCount += 1
    guard result.isAnswer else {
      if case .error = request.work, request.runCount > 0 { return }
      simulation.trace?.process(at: now, 0, "request \(index) for key \(request.key): \(result)")
      report.lastFailure = max(report.lastFailure, offset)
      return report.failureCount += 1
    }
    if case .poll = request.work { return }
    let askedAt = troubleAt.advanced(by: offset) - ServiceTraffic.troubleStart
    report.longestWait = max(report.longestWait, now.since(askedAt))
    if request.timeout < service.timeout { report.impatientAnswerCount += 1 }
    // Under a limit, a request from memory takes the place of a query too.
    var time = service.concurrencyLimit == nil ? .zero : service.memoryTime
    if case .query(let length) = request.work { time = length }
    let flood = troubleAt..<troubleAt.advanced(by: ServiceTraffic.overloadLength)
    let part = (now - time..<now).clamped(to: flood)
    usefulTime += part.upperBound.since(part.lowerBound)
  }

  /// Returns whether the handler of one request makes another, directly or not.
  func request(_ outer: Int, leadsTo inner: Int) -> Bool {
    guard case .nested(let next) = requests[outer].work else { return false }
    return next == inner || request(next, leadsTo: inner)
  }

  func checkOutcome() {
    if service.bank != nil { checkDeposits() }
    if service.isComfortable, report.failureCount > 0 {
      fail(.moves, 0, "\(report.failureCount) requests have failed")
    }
    guard service.trouble == .overload, let size = service.poolSize else { return }
    let percent = Int(
      usefulTime * 100 / (ServiceTraffic.overloadLength * size * service.serverCount)
    )
    report.usefulPercent = percent
    // Until the first timeout, the pools take in three timeouts' worth of work that will be late.
    let possible = 100 - Int(service.timeout * 300 / ServiceTraffic.overloadLength)
    let least = service.concurrencyLimit != nil ? 90 : min(60, max(40, possible - 20))
    if percent < least || report.reloadCount > 0 {
      fail(.capacity, 0, "\(percent) % of the capacity, and \(report.reloadCount) reloads")
    }
  }

  func fail(_ guarantee: Guarantee, _ node: Int, _ detail: String) {
    simulation.fail(guarantee, node, "\(detail); \(service.conditions.joined(separator: ", "))")
  }
}
