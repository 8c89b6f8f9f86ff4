import GrapevineCore
import GrapevineSimulation

/// One request of a simulated service, and what has become of it.
struct PlannedRequest {
  enum Work {
    case memory, error
    case query(TimeAmount)
    /// Takes time without the database.
    case report(TimeAmount)
    case poll(TimeAmount)
    /// Writes a balance, and can't be taken back.
    case deposit(TimeAmount)
    /// Makes the request with this index, and waits for it.
    case nested(Int)
  }

  let key: Int
  let work: Work
  let timeout: TimeAmount
  /// When the gateway makes it, from the start of the traffic; nil if a handler does.
  let offset: TimeAmount?
  var runCount: Int = 0
  /// Whether its caller was told that it reached no handler.
  var isDenied: Bool = false
  var isAnswered: Bool = false
}

/// Plans a service's requests in advance, so that both of its runs get the same ones.
struct ServiceTraffic {
  static var troubleStart: TimeAmount { .seconds(5) }
  static var overloadLength: TimeAmount { .seconds(30) }
  static var length: TimeAmount { troubleStart + overloadLength }

  private let service: OrdinaryService
  private var random: Xoshiro256
  private(set) var requests: [PlannedRequest] = []

  init(_ service: OrdinaryService) {
    self.service = service
    random = Xoshiro256(seed: service.seed ^ 0x54_7261_6666_6963)
    var offset = TimeAmount.zero
    while offset < Self.length {
      add(at: offset)
      let isFlood = service.trouble == .overload && offset >= Self.troubleStart
      let floodSpacing = isFlood ? service.fullSpacing.map { $0 / 3 } : nil
      offset += random.time(below: 2 * (floodSpacing ?? .seconds(1) / service.rate))
    }
    guard case .burst(let count) = service.trouble else { return }
    for _ in 0..<count { add(at: Self.troubleStart) }
  }

  private mutating func add(at offset: TimeAmount) {
    let keyCount = service.bank == nil ? 1_000 : 40
    let key = random.index(100) < service.hotKeyPercent ? 0 : random.index(keyCount)
    var timeout = service.timeout / (random.index(100) < service.impatientPercent ? 5 : 1)
    var roll = random.index(100)
    func isAmong(_ percent: Int) -> Bool {
      roll -= percent
      return roll < 0
    }
    var work = PlannedRequest.Work.query(random.time(below: 2 * service.queryTime))
    if service.hasEvenQueries { work = .query(service.queryTime) }
    if let bank = service.bank {
      let limit = isAmong(bank.slowPercent) ? timeout + .seconds(30) : 2 * service.queryTime
      work = .deposit(random.time(below: limit))
    } else if isAmong(service.mix.memory) {
      work = .memory
    } else if isAmong(service.mix.poll) {
      work = .poll(min(service.pollTime, random.time(below: 3 * service.pollTime)))
      timeout = .seconds(30)
    } else if isAmong(service.mix.report) {
      work = .report(timeout * 3 / 4)
    } else if isAmong(service.mix.throwing) {
      work = .error
    } else if isAmong(service.mix.nested) {
      // The handler asks another key, its own, or its own through another.
      for inner in [[key + 1_000], [key], [key, key + 1_000]][random.index(3)] {
        requests.append(PlannedRequest(key: inner, work: work, timeout: timeout, offset: nil))
        work = .nested(requests.count - 1)
      }
    }
    requests.append(PlannedRequest(key: key, work: work, timeout: timeout, offset: offset))
  }
}

/// A server's connections to its database, which does the work even for a cancelled handler.
struct SimulatedPool {
  /// When each connection is free, the earliest first; empty if there are enough for all.
  private var freeAt: [Instant]

  init(size: Int?) { freeAt = Array(repeating: .zero, count: size ?? 0) }

  /// Returns when a query ends that arrives now.
  mutating func end(ofQuery time: TimeAmount, in trial: ServiceTrial) -> Instant {
    var (start, time) = (max(trial.simulation.now, freeAt.first ?? .zero), time)
    if start >= trial.troubleAt {
      switch trial.service.trouble {
      case .slowDatabase(let factor, let length):
        if start.since(trial.troubleAt) < length { time = time * factor }
      case .stalledDatabase(let length): start = max(start, trial.troubleAt.advanced(by: length))
      case .burst, .crash, .overload, nil: break
      }
    }
    if !freeAt.isEmpty { freeAt = (freeAt.dropFirst() + [start.advanced(by: time)]).sorted() }
    return start.advanced(by: time)
  }
}
