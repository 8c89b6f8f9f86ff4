import GrapevineCore

/// The requests of one key, in a service that runs them one at a time.
struct KeyTurn: Sendable {
  /// The request that has the turn, after those that have lent it to their own calls.
  var holders: [Job] = []
  var line: Line = Line()

  func admits(_ job: Job) -> Bool { holders.last.map { job.chain.contains($0.call.id) } ?? true }
}

extension Server {
  /// Gives a request its key's turn, or holds it back and returns false.
  mutating func takeTurn(_ job: Job) -> Bool {
    guard rules.ordersKeys, let key = job.request?.keyHash else { return true }
    guard turns[key]?.admits(job) != false || Mutation.serviceIgnoresTurns.isEnabled else {
      hold(job, as: .awaitingTurn)
      return false
    }
    turns[key, default: KeyTurn()].holders.append(job)
    return true
  }

  /// Passes the key's turn on, if the request has it.
  mutating func endTurn(_ job: Job) {
    guard rules.ordersKeys, let key = job.request?.keyHash,
      let index = turns[key]?.holders.firstIndex(where: { $0 === job })
    else { return }
    turns[key]?.holders.remove(at: index)
    while let next = successor(on: key) {
      let isWorthIt = turns[key]?.line.shedder.admits(next.call, now: now) == true || !shedsLoad
      leaveLine(next)
      if !isWorthIt {
        shed(next)
      } else if passGate(next) {
        turns[key]?.holders.append(next)
        return hold(next, as: .awaitingRoom)
      }
    }
    if turns[key]?.holders.isEmpty == true { turns[key] = nil }
  }

  private func successor(on key: UInt64) -> Job? {
    guard let turn = turns[key] else { return nil }
    guard !turn.holders.isEmpty else { return turn.line.first.flatMap { requests[$0]?.job } }
    return turn.line.all.lazy.compactMap { requests[$0]?.job }.first(where: turn.admits)
  }
}
