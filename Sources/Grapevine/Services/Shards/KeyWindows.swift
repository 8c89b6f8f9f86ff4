import GrapevineCore
import GrapevineTransport

/// Limits the requests that this node has open for each key, and queues the rest in order.
///
/// The excess for a slow key then waits here, instead of being sent and refused again and again.
final class KeyWindows: Sendable {
  /// One request's place in its key's window.
  struct Ticket: Sendable {
    fileprivate let key: Key
    fileprivate let number: Int
    fileprivate let units: Int
  }

  fileprivate struct Key: Hashable {
    let topic: NameKey
    let lane: ShardRequest.Lane
  }

  private struct Window {
    var used: Int = 0
    /// The waiting requests by number, which lie in the range `queued`.
    var waiting: [Int: (units: Int, turn: Promise<Void>)] = [:]
    var queued: Range<Int> = 0..<0

    /// Lets waiting requests in, and returns their promises.
    mutating func advance(limit: Int) -> [Promise<Void>] {
      var turns: [Promise<Void>] = []
      while used < limit, let number = queued.popFirst() {
        guard let (units, turn) = waiting.removeValue(forKey: number) else { continue }
        used += units
        turns.append(turn)
      }
      return turns
    }
  }

  private let shares: RequestShares
  private let windows: Locked<[Key: Window]> = Locked([:])

  /// Creates windows that are half as large as a key's share of a server with these limits.
  init(limit: Int, byteLimit: Int) { shares = RequestShares(limit: limit, byteLimit: byteLimit) }

  private var limit: Int { max(1, shares.keyLimit / 2) }

  /// Queues a request, and returns a promise of its turn; call ``remove(_:)`` in any case.
  func add(_ request: ShardRequest, on topic: String) -> (Ticket, turn: Promise<Void>) {
    let key = Key(topic: NameKey(name: topic), lane: request.lane)
    let (units, turn) = (shares.units(of: request), Promise<Void>())
    let number = change(key) { window in
      let number = window.queued.upperBound
      window.queued = window.queued.lowerBound..<number + 1
      window.waiting[number] = (units, turn)
      return number
    }
    return (Ticket(key: key, number: number, units: units), turn)
  }

  func isWaiting(_ ticket: Ticket) -> Bool {
    windows.withLock { $0[ticket.key]?.waiting[ticket.number] != nil }
  }

  func remove(_ ticket: Ticket) {
    change(ticket.key) { window in
      if window.waiting.removeValue(forKey: ticket.number) == nil { window.used -= ticket.units }
    }
  }

  private func change<Result>(_ key: Key, _ body: (inout Window) -> Result) -> Result {
    let (result, turns) = windows.withLock { windows in
      var window = windows.removeValue(forKey: key) ?? Window()
      defer { if window.used > 0 { windows[key] = window } }
      return (body(&window), window.advance(limit: limit))
    }
    for turn in turns { turn.fulfill(()) }
    return result
  }
}
