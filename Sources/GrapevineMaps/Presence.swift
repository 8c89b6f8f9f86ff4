import GrapevineCore

/// What a member that has loaded a map says of itself; one that still loads has an empty value.
struct Presence: Sendable {
  /// The map's time when the member wrote this.
  let clock: UInt64
  /// The time of the checkpoint that completes the published records, or zero.
  let checkpoint: UInt64
  /// The time before which the map has seen no write, or zero once it has an earlier snapshot.
  var origin: UInt64
  /// The newcomers for which the member has published everything that they would lack.
  let greeted: [MemberKey]
}

extension Presence {
  init?(_ bytes: [UInt8]) {
    var (reader, numbers): (WireReader, [UInt64]) = (WireReader(0..<bytes.count), [])
    while let number = try? reader.fixed(bytes.span, size: 8) { numbers.append(number) }
    guard numbers.count >= 3 else { return nil }
    let greeted = numbers.dropFirst(3).map(MemberKey.init(rawValue:))
    self.init(clock: numbers[0], checkpoint: numbers[1], origin: numbers[2], greeted: greeted)
  }

  var bytes: [UInt8] {
    let numbers = [clock, checkpoint, origin] + greeted.map(\.rawValue)
    return numbers.reduce(into: []) { $0.appendFixed($1, size: 8) }
  }
}
