package import GrapevineCore

/// A service and its traffic for half a minute, chosen at random by a seed.
package struct OrdinaryService: Sendable {
  /// What happens to the service, five seconds into its traffic.
  package enum Trouble: Sendable, Equatable {
    /// So many further requests arrive at once.
    case burst(Int)
    case slowDatabase(factor: Int, length: TimeAmount)
    case stalledDatabase(length: TimeAmount)
    case crash
    /// For 30 s, three times as many requests arrive as the pools can handle.
    case overload
  }

  /// A service whose requests are deposits, and whose servers keep changing.
  package struct Bank: Sendable, Equatable {
    /// Whether servers are also killed, cut off and paused.
    package var hasFaults: Bool
    package var isFenced: Bool
    /// The share of the deposits that outlast their callers' timeouts, by up to half a minute.
    var slowPercent: Int
  }

  package let seed: UInt64
  package var bank: Bank?
  package var serverCount: Int = 3
  /// The number of shards, or nil for plain questions.
  package var shardCount: Int? = 16
  package var usesMajority: Bool = false
  package var trip: TimeAmount = .milliseconds(1)
  package var lossPercent: Int = 0
  /// The requests in a second.
  package var rate: Int = 20
  package var timeout: TimeAmount = .seconds(10)
  /// The mean time of a query; single ones take up to twice as long.
  package var queryTime: TimeAmount = .milliseconds(20)
  /// Whether all queries take the same time.
  package var hasEvenQueries: Bool = false
  /// How long a request takes that needs no query.
  package var memoryTime: TimeAmount = .zero
  /// The connections of each server, or nil if queries never wait for each other.
  package var poolSize: Int?
  /// Of a hundred requests, so many are of each kind; the others make one query.
  package var mix: (memory: Int, poll: Int, report: Int, nested: Int, throwing: Int) = (
    0, 0, 0, 0, 0
  )
  /// The longest wait of a long poll, whose timeout is 30 s.
  package var pollTime: TimeAmount = .seconds(25)
  package var hotKeyPercent: Int = 0
  /// The share of requests that have a fifth of the timeout.
  package var impatientPercent: Int = 0
  package var loadTime: TimeAmount = .milliseconds(20)
  /// How many loads a server runs at once, or nil for any number.
  package var loaderCount: Int?
  /// The load time of the first shard, if it is larger than the others.
  package var largeLoadTime: TimeAmount?
  package var concurrencyLimit: Int?
  package var ordersKeys: Bool = false
  package var declaresPolls: Bool = false
  package var hasRollout: Bool = false
  package var trouble: Trouble?

  /// Creates a healthy service without any special traits; the seed only decides its requests.
  package init(plain seed: UInt64) { self.seed = seed }

  /// Creates a bank with default settings; only one with faults uses fencing.
  package init(bank seed: UInt64, hasFaults: Bool) {
    self.seed = seed
    var random = Xoshiro256(seed: seed ^ 0x4261_6E6B)
    bank = Bank(hasFaults: hasFaults, isFenced: hasFaults, slowPercent: random.pick(0, 1, 5))
    (serverCount, shardCount) = (random.pick(hasFaults ? 2 : 1, 2, 3), random.pick(2, 12))
    (timeout, lossPercent) = (.seconds(random.pick(1, 3, 10)), random.pick(0, 0, 1))
    (queryTime, loadTime) = (timeout / random.pick(3, 30, 300), .milliseconds(random.pick(5, 200)))
    (hotKeyPercent, impatientPercent) = (random.pick(0, 20), random.pick(0, 20))
    ordersKeys = true
  }

  package init(seed: UInt64) {
    self.seed = seed
    var random = Xoshiro256(seed: seed ^ 0x5365_7276_6963_65)
    serverCount = 1 + random.index(4)
    shardCount = random.pick(nil, 12, 12, 24, 60)
    trip = .microseconds(random.pick(100, 1_000, 1_000, 15_000))
    lossPercent = random.pick(0, 0, 1)
    timeout = .seconds(random.pick(1, 2, 3, 10, 10))
    queryTime = timeout / random.pick(15, 30, 60, 200)
    mix.memory = random.pick(0, 0, 30, 60)
    defer { chooseTimes(&random) }
    guard random.chance(5, outOf: 6) else {
      chooseOverload(&random)
      return
    }
    poolSize = random.pick(nil, nil, 2, 8)
    rate = max(2, min(10 + random.index(50), (capacity ?? 1_000) * random.pick(2, 5, 8) / 10))
    (mix.report, mix.throwing) = (random.pick(0, 0, 3), random.pick(0, 2))
    (mix.nested, hotKeyPercent) = (random.pick(0, 0, 10), random.pick(0, 0, 10, 60))
    impatientPercent = random.pick(0, 0, 0, 20)
    trouble = random.pick(
      nil,
      nil,
      .burst(random.pick(30, 150, 800)),
      .slowDatabase(factor: random.pick(2, 4, 7), length: .seconds(random.number(in: 2...15))),
      .stalledDatabase(length: timeout * random.pick(3, 6, 8, 25) / 10)
    )
    if shardCount != nil { chooseShardTraits(&random) }
  }

  private mutating func chooseTimes(_ random: inout Xoshiro256) {
    (hasEvenQueries, memoryTime) = (random.chance(1, outOf: 3), .milliseconds(random.pick(0, 5)))
    guard hasEvenQueries, trouble != nil, trouble != .overload else { return }
    // Longer queries, with the same use of the pools.
    (queryTime, poolSize) = (4 * queryTime, poolSize.map { 4 * $0 })
    concurrencyLimit = concurrencyLimit.map { 4 * $0 }
  }

  private mutating func chooseShardTraits(_ random: inout Xoshiro256) {
    (mix.poll, pollTime) = (random.pick(0, 0, 25), .seconds(random.pick(3, 28, 28, 60)))
    loadTime = .milliseconds(random.pick(5, 20, 200, 1_500))
    loaderCount = random.pick(nil, nil, 2)
    largeLoadTime = random.pick(nil, nil, nil, .seconds(random.number(in: 3...90)))
    concurrencyLimit = random.pick(nil, nil, poolSize)
    (ordersKeys, hasRollout) = (random.chance(1, outOf: 4), random.chance(2, outOf: 5))
    declaresPolls = ordersKeys || concurrencyLimit != nil || random.chance(1, outOf: 2)
    usesMajority = serverCount >= 3 && random.chance(1, outOf: 3)
    if serverCount >= 3, !hasRollout, random.chance(1, outOf: 6) { trouble = .crash }
    guard random.chance(1, outOf: 8) else { return }
    // Otherwise hardly any rollout would be comfortable.
    (hasRollout, trouble, largeLoadTime, poolSize, concurrencyLimit) = (true, nil, nil, nil, nil)
    (mix.poll, mix.report, impatientPercent) = (0, 0, 0)
    (timeout, loadTime) = (max(timeout, .seconds(3)), min(loadTime, .milliseconds(200)))
  }

  private mutating func chooseOverload(_ random: inout Xoshiro256) {
    (trouble, serverCount, poolSize) = (.overload, random.pick(1, 2), random.pick(1, 2, 4))
    queryTime = max(queryTime, .milliseconds(60))
    rate = max(1, (capacity ?? 0) / 2)
    if shardCount != nil { concurrencyLimit = random.pick(nil, poolSize) }
  }

  /// The time between requests that keeps all pools just busy.
  var fullSpacing: TimeAmount? {
    poolSize.map { queryTime * (100 - mix.memory) / (100 * $0 * serverCount) }
  }

  /// The requests that all pools together can handle in a second, rounded up.
  private var capacity: Int? { fullSpacing.map { Int(.seconds(1) / $0) + 1 } }

  /// Whether only the trouble makes requests fail, and no chance afterward.
  var recovers: Bool {
    trouble != nil && !hasRollout && mix.poll + mix.report + impatientPercent == 0
  }

  /// Whether each request has ample time, even if its shard moves.
  var isComfortable: Bool {
    bank == nil && shardCount != nil && trouble == nil && largeLoadTime == nil
      && mix.poll + mix.report + impatientPercent == 0
      && poolSize == nil && !(ordersKeys && hotKeyPercent + mix.nested > 0)
      && timeout >= .seconds(3) && loadTime <= .milliseconds(200)
  }

  /// The traits in words.
  package var conditions: [String] {
    func text(_ time: TimeAmount) -> String { "\(time.wholeMilliseconds) ms" }
    func share(_ percent: Int, _ kind: String) -> String? {
      percent > 0 ? "\(percent) % \(kind)" : nil
    }
    let event: String? =
      switch trouble {
      case .burst(let count): "a burst of \(count)"
      case .slowDatabase(let factor, let length): "\(factor) times slower for \(text(length))"
      case .stalledDatabase(let length): "a stall of \(text(length))"
      case .crash: "a crash"
      case .overload: "overload"
      case nil: nil
      }
    let traits: [String?] = [
      "\(serverCount) servers", shardCount.map { "\($0) shards that load in \(text(loadTime))" },
      loaderCount.map { "\($0) loads at once" }, largeLoadTime.map { "one load of \(text($0))" },
      usesMajority ? "a majority" : nil, "trips of \(text(trip))", share(lossPercent, "loss"),
      "\(rate) requests/s", "timeout \(text(timeout))",
      "\(hasEvenQueries ? "even " : "")queries of \(text(queryTime))",
      poolSize.map { "pools of \($0)" }, share(mix.memory, "from memory in \(text(memoryTime))"),
      share(mix.poll, "\(declaresPolls ? "declared " : "")polls of up to \(text(pollTime))"),
      share(mix.report, "slow"), share(mix.nested, "nested"), share(mix.throwing, "throwing"),
      share(hotKeyPercent, "for one key"), share(impatientPercent, "impatient"),
      concurrencyLimit.map { "a limit of \($0)" }, ordersKeys ? "ordered keys" : nil,
      hasRollout ? "a rollout" : nil, event,
      bank.map { "a bank\($0.hasFaults ? " with faults" : ""), \($0.slowPercent) % slow" },
    ]
    return traits.compactMap { $0 }
  }
}

extension Xoshiro256 {
  fileprivate mutating func pick<Value>(_ choices: Value...) -> Value {
    choices[index(choices.count)]
  }
}
