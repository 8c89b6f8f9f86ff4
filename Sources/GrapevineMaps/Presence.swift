import GrapevineCore

/// What a member that has loaded a map says of itself; one that still loads has an empty value.
struct Presence: Sendable {
  /// The map's time when the member wrote this.
  let clock: UInt64
  /// The time of the checkpoint that completes the published records, or zero.
  let checkpoint: UInt64
  /// The newcomers for which the member has published everything that they would lack.
  let greeted: [MemberKey]
}

extension Presence {
  init?(_ bytes: [UInt8]) {
    var (reader, numbers): (WireReader, [UInt64]) = (WireReader(0..<bytes.count), [])
    while let number = try? reader.fixed(bytes.span, size: 8) { numbers.append(number) }
    guard numbers.count >= 2 else { return nil }
    let greeted = numbers.dropFirst(2).map(MemberKey.init(rawValue:))
    self.init(clock: numbers[0], checkpoint: numbers[1], greeted: greeted)
  }

  var bytes: [UInt8] {
    ([clock, checkpoint] + greeted.map(\.rawValue)).reduce(into: []) { $0.appendFixed($1, size: 8) }
  }
}
