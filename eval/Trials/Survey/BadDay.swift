import GrapevineCore
import GrapevineSimulation

/// What goes wrong in an ordinary cluster on a bad day; its healthy members stay connected.
package struct BadDay: Sendable, Hashable {
  enum Fault: Sendable, Hashable {
    case weak(OrdinaryCluster.Trouble)
    case blocked(BlockedPath)

    var name: String {
      switch self {
      case .weak(let trouble): trouble.rawValue
      case .blocked(let path): "without \(path.rawValue)"
      }
    }
  }

  /// The faults of the last members, up to a third of all.
  private(set) var faults: [Fault] = []
  /// Whether all those members name the same zone.
  private(set) var sharesZone: Bool = false
  /// The number of first members that reach all others, if those reach only them; otherwise 0.
  private(set) var hubCount: Int = 0
  /// Whether a further member joins each second, and leaves two seconds later.
  let hasRollout: Bool
  /// The size of the values that two members write in the end, each before a small one.
  let largeSize: Int

  private static var allFaults: [Fault] {
    [.throttled, .throttled, .far, .lossy, .halfCutOff].map(Fault.weak)
      + BlockedPath.allCases.map(Fault.blocked)
  }

  /// Whether the second and the third of three zones can't reach each other.
  var hasBrokenLink: Bool { faults.isEmpty && hubCount == 0 }

  fileprivate init(in cluster: OrdinaryCluster) {
    var random = Xoshiro256(seed: cluster.seed ^ 0x4261_6444_6179)
    func drawFault() -> Fault { Self.allFaults[random.index(Self.allFaults.count)] }
    hasRollout = random.chance(1, outOf: 4)
    largeSize = 70_000 + random.index(min(970_000, 8_000_000 / cluster.size))
    guard random.chance(4, outOf: 5) else {
      if cluster.seed.isMultiple(of: 4) { hubCount = min(1 + random.index(3), cluster.size - 2) }
      return
    }
    let common = random.chance(1, outOf: 2) ? drawFault() : nil
    faults = (0...random.index(cluster.size / 3)).map { _ in common ?? drawFault() }
    sharesZone = cluster.zoneCount > 0 && cluster.regionCount == 1 && random.chance(1, outOf: 2)
  }

  var conditions: [String] {
    let names = faults.map(\.name)
    let parts: [String?] = [
      sharesZone ? "those in one zone" : nil, hasBrokenLink ? "a broken link between zones" : nil,
      hubCount > 0 ? "branches that reach only \(hubCount) of them" : nil,
      hasRollout ? "a rollout" : nil, "large values of \(largeSize / 1_000) kB",
    ]
    return Set(names).sorted().map { name in "\(names.count { $0 == name }) \(name)" }
      + parts.compactMap { $0 }
  }
}

extension OrdinaryCluster {
  /// The same cluster with small values, on the bad day that its seed chooses.
  package var onBadDay: OrdinaryCluster {
    var (cluster, day) = (self, BadDay(in: self))
    (cluster.badDay, cluster.trouble, cluster.valueSize) = (day, nil, min(valueSize, 100))
    if day.hasBrokenLink { (cluster.zoneCount, cluster.regionCount) = (3, regionCount > 1 ? 3 : 1) }
    cluster.writerCount = min(writerCount, cluster.healthyCount - 1)
    return cluster
  }
}
