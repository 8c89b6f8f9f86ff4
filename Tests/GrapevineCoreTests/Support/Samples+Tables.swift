import GrapevineCore

extension Samples {
  /// Returns a table of `count` members, about 40% of them down, left or suspected unless `allLive`
  /// is true.
  static func table(
    _ count: Int,
    allLive: Bool = false,
    _ random: inout Xoshiro256
  ) -> MemberTable {
    var table = MemberTable(hash: Samples.hash)
    for index in 0..<count {
      var record = record("member \(index)", generation: random.below(3))
      if !allLive {
        switch random.index(10) {
        case 0: record.status.state = .down
        case 1: record.status.state = .left
        case 2, 3: record.status.suspect(by: MemberKey(rawValue: random.next()))
        default: break
        }
      }
      table.insert(record)
    }
    return table
  }
}
