import GrapevineCore
import GrapevineSimulation

/// The database of a bank, whose handlers read a balance, await a write, and then remember it.
///
/// A balance is the list of its deposits, which shows exactly which ones are lost.
struct SimulatedBank {
  typealias Balance = [Int]

  /// A server's copy of a shard's accounts, from its load.
  final class Ledger {
    let shard: Int
    let epoch: LockEpoch
    var balances: [Int: Balance]

    init(shard: Int, epoch: LockEpoch, balances: [Int: Balance]) {
      (self.shard, self.epoch, self.balances) = (shard, epoch, balances)
    }
  }

  private let isFenced: Bool
  private var balances: [Int: Balance] = [:]
  private var fences: [Int: LockEpoch] = [:]

  init(isFenced: Bool) { self.isFenced = isFenced }

  mutating func load(_ shard: Int, epoch: LockEpoch) -> Ledger {
    fences[shard] = max(fences[shard] ?? 0, epoch)
    return Ledger(shard: shard, epoch: epoch, balances: balances)
  }

  /// Saves a balance, or returns false if the fence refuses it.
  mutating func save(_ balance: Balance, of account: Int, from ledger: Ledger) -> Bool {
    guard !isFenced || ledger.epoch >= fences[ledger.shard] ?? 0 else { return false }
    balances[account] = balance
    return true
  }

  func contains(_ deposit: Int, in account: Int) -> Bool {
    balances[account]?.contains(deposit) == true
  }
}

// MARK: The bank's day

extension ServiceTrial {
  /// Changes the servers while the deposits arrive; faults come one at a time.
  func runBankEvents(hasFaults: Bool) throws(Violation) {
    while simulation.now < troubleAt.advanced(by: ServiceTraffic.overloadLength) {
      let worker = servers[random.index(servers.count)].worker
      let length = Duration.milliseconds(500 + random.index(12_000))
      switch random.index(hasFaults ? 6 : 3) {
      case 0: addProcess()
      case 1 where servers.count > 1: try stopGracefully(worker)
      case 1, 2: try rollOut()
      case 3:
        stop(worker)
        addProcess()
      case 4:
        simulation.isolate([worker.node])
        try simulation.run(for: length)
        simulation.healAll()
      default:
        simulation.pause(worker.node)
        try simulation.run(for: length)
        simulation.resume(worker.node)
        worker.runSteps()
      }
      try simulation.run(for: .milliseconds(600 + random.index(hasFaults ? 8_000 : 4_000)))
    }
  }

  func checkDeposits() {
    let lost = requests.indices.filter {
      requests[$0].isAnswered && !bank.contains($0, in: requests[$0].key)
    }
    guard let first = lost.first else { return }
    fail(.deposits, 0, "\(lost.count) are lost, first \(first) for key \(requests[first].key)")
  }
}
