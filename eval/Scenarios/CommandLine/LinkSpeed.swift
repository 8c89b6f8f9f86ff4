internal import GrapevineCommandLine

/// The speed of a simulated link, in each direction.
package struct LinkSpeed: Sendable, Equatable {
  private static let units: [(name: String, scale: Double)] = [
    ("Gbit", 1e9), ("Mbit", 1e6), ("kbit", 1e3),
  ]

  let bitsPerSecond: Double

  /// Parses a speed from `8kbit` to `100Gbit`, such as `1.5Mbit` or `1Mbit/s`.
  init?(_ text: String) {
    let text = text.hasSuffix("/s") ? text.dropLast(2) : text[...]
    guard let unit = LinkSpeed.units.first(where: { text.hasSuffix($0.name) }),
      let number = ValueText.decimal(text.dropLast(unit.name.count)),
      8e3...100e9 ~= number * unit.scale
    else { return nil }
    bitsPerSecond = (number * unit.scale).rounded()
  }

  package var bytesPerSecond: Double { bitsPerSecond / 8 }

  var text: String {
    let unit = LinkSpeed.units.first { bitsPerSecond >= $0.scale } ?? ("bit", 1)
    return "\(NumberText.trimmed(bitsPerSecond / unit.scale, 6)) \(unit.name)/s"
  }
}
