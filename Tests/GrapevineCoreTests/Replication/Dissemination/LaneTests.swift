import GrapevineCore
import Testing

struct LaneTests {
  @Test(arguments: [26, 33, 64, 101]) func `no member forwards in two lanes`(size: Int) {
    var (table, random) = (MemberTable(hash: Samples.hash), Xoshiro256(seed: 1))
    for index in 0..<size { table.insert(Samples.record("member \(index)")) }
    let forwarders = (0..<2).map { rank in
      let lane = Lane(ofRank: rank, count: 2)
      let branches = (0..<size).map(table.key(at:)).flatMap { own in
        Trees.branches(
          of: Arc(excluding: own),
          own: own,
          fanout: 8,
          lane: lane,
          in: table,
          random: &random
        )
      }
      return Set(branches.map(\.slot))
    }
    #expect(forwarders[0].isDisjoint(with: forwarders[1]))
    #expect(forwarders.allSatisfy { $0.count > size / 3 })
  }
}
