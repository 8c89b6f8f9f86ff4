import GrapevineCore

/// A random cluster in which no link is full, so that the promise on delay applies.
package struct OrdinaryCluster: Sendable, Hashable {
  /// What is wrong with the last member.
  package enum Trouble: String, Sendable, CaseIterable {
    /// It runs for only a part of each second.
    case throttled
    /// It is 150 ms farther away than the others.
    case far
    /// It loses a fifth of its packets.
    case lossy
    /// It stops once.
    case paused
    /// It can't reach every second member.
    case halfCutOff = "half cut off"
  }

  package let seed: UInt64
  package var size: Int
  /// The longest one-way trip between healthy members.
  package var trip: Duration
  /// By how many percent a trip can be shorter than the longest one on its path.
  package var jitterPercent: Int
  package var regionCount: Int
  /// The longest one-way trip within one of several regions.
  package var nearTrip: Duration = .milliseconds(1)
  /// The number of zones that the members name in turn, as they lie in regions; 0 for none.
  package var zoneCount: Int
  package var lossPerMille: Int
  /// The steady writes of the whole cluster in a second.
  package var rate: Int
  /// The number of members that share the steady writes; the others write rarely.
  package var writerCount: Int
  /// The number of steady writes that happen at the same moment.
  package var burstLength: Int
  package var valueSize: Int
  /// The broadcasts of the whole cluster in a second.
  package var broadcastRate: Int
  package var trouble: Trouble?
  /// The length of each stop of a throttled or paused member.
  package var pause: Duration
  package var badDay: BadDay?

  /// The smallest cluster: a steady writer, a rare one, and a member in trouble.
  package static let minimumSize: Int = 3
  /// The most bytes of values that a cluster writes in a second, and at one moment.
  private static let volumeLimits: (second: Int, burst: Int) = (400_000, 16_000)

  package init(seed: UInt64, sizeLimit: Int) {
    var random = Xoshiro256(seed: seed ^ 0x5375_7276_6579)
    func pick(_ choices: Int...) -> Int { choices[random.index(choices.count)] }
    func draw(_ lower: Int, _ upper: Int) -> Int {
      Int(random.logUniform(in: UInt64(lower)...UInt64(upper)))
    }
    self.seed = seed
    size = 1 + draw(Self.minimumSize - 1, sizeLimit - 1)
    trip = .microseconds(100 * draw(4, 1_000))
    jitterPercent = pick(0, 10, 25, 50)
    regionCount = trip < .milliseconds(10) ? 1 : pick(1, 1, 2, 3)
    lossPerMille = pick(0, 0, 1, 10, 20)
    valueSize = pick(8, 8, draw(8, 255), draw(256, 8_000))
    rate = min(pick(0, 1, 1, 1, 1) * draw(16, 1_000), Self.volumeLimits.second / valueSize)
    writerCount = pick(size - 2, draw(1, size - 2))
    burstLength = min(pick(1, 1, draw(2, 63)), Self.volumeLimits.burst / valueSize, 1 + rate / 8)
    broadcastRate = pick(0, 0, 0, draw(1, 31))
    pause = .milliseconds(pick(100, 500, 800, 950))
    trouble = ([nil, nil] + Trouble.allCases)[random.index(Trouble.allCases.count + 2)]
    zoneCount = regionCount > 1 ? pick(0, regionCount, regionCount) : pick(0, 0, 0, 0, 2, 3)
  }

  /// Creates a cluster without faults, in which nearly all members write small values.
  package init(seed: UInt64, size: Int, regionCount: Int, trip: Duration, rate: Int) {
    (self.seed, self.size, self.trip, self.rate) = (seed, size, trip, rate)
    (self.regionCount, zoneCount) = (regionCount, regionCount)
    (writerCount, burstLength, valueSize) = (max(1, size - max(regionCount, size / 8)), 1, 8)
    (jitterPercent, lossPerMille, broadcastRate, pause) = (0, 0, 0, .zero)
  }

  /// The faults of the last members.
  var faults: [BadDay.Fault] { badDay?.faults ?? trouble.map { [.weak($0)] } ?? [] }
  var healthyCount: Int { size - faults.count }

  /// The time in which 19 of 20 writes must reach all healthy members.
  package var delayLimit: Duration { limit(for: trip) }
  /// The same for the members in the writer's region, which is shorter only with zones.
  package var nearDelayLimit: Duration {
    limit(for: zoneCount > 0 && regionCount > 1 ? nearTrip : trip)
  }

  private func limit(for trip: Duration) -> Duration {
    if let badDay {
      return self.trip * 6 + (badDay.hubCount > 0 ? .seconds(5) : .milliseconds(200))
    }
    return (trip * 3 + .milliseconds(30)) * (lossPerMille > 0 ? 2 : 1)
  }

  /// The conditions in words.
  package var conditions: [String] {
    func tenths(_ count: Int) -> String { "\(count / 10).\(count % 10)" }
    let parts: [String?] = [
      "\(size) members", regionCount > 1 ? "\(regionCount) regions" : nil,
      zoneCount > 0 ? "\(zoneCount) zones" : nil,
      "\(tenths(Int(trip / .microseconds(100)))) ms one way",
      jitterPercent > 0 ? "\(jitterPercent) % jitter" : nil,
      lossPerMille > 0 ? "\(tenths(lossPerMille)) % loss" : nil,
      rate > 0 ? "\(rate) steady writes/s by \(writerCount)" : "only rare writes",
      burstLength > 1 ? "bursts of \(burstLength)" : nil, "\(valueSize) bytes",
      broadcastRate > 0 ? "\(broadcastRate) broadcasts/s" : nil,
      trouble.map { "one \($0.rawValue)" },
    ]
    return parts.compactMap { $0 } + (badDay?.conditions ?? [])
  }
}
