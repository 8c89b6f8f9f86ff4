import GrapevineCore
import GrapevineSimulation

/// The zones of a trial's nodes; a third of the seeds have some.
package struct ZonePlan: Sendable, Hashable, CustomStringConvertible {
  /// The zones that the nodes take in turn.
  private var zones: [String?] = [nil]

  package init() {}

  /// Draws up to four zones of uneven sizes, and perhaps nodes without one.
  package init(seed: UInt64) {
    var random = Xoshiro256(seed: seed ^ 0x5A6F_6E65)
    guard random.chance(1, outOf: 3) else { return }
    let (count, isMixed) = (2 + random.index(3), random.chance(1, outOf: 3))
    zones = (0..<3 + random.index(8)).map { _ in
      isMixed && random.chance(1, outOf: 3)
        ? nil : Regions.zone(of: random.index(count), among: count)
    }
  }

  package subscript(node: Int) -> String? { zones[node % zones.count] }

  package var description: String { zones.map { $0 ?? "none" }.joined(separator: " ") }
}
