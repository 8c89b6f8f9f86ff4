import GrapevineCore
import Testing

@testable import GrapevineCommand

struct ValueListTests {
  /// Describes a proxy, and one member for each letter.
  ///
  /// A member has a `v`alue or has `d`eleted it, is
  /// `s`ilent or `k`illed, has `l`eft or `e`xpired, or is a `n`ew instance without its value.
  /// One on the proxy's `h`ost has no value, unless it is the `p`rimary.
  private static func samples(_ letters: String) -> [ValueList.Sample] {
    ("h" + letters).enumerated().filter { $1 != "e" }.map { index, letter in
      ValueList.Sample(
        id: MemberID(name: "\(index)", generation: letter == "n" ? 2 : 1),
        state: ["s": .silent, "l": .left, "k": .exited][letter] ?? .available,
        isRemote: !"hp".contains(letter),
        line: "dnh".contains(letter) ? nil : "\(index)"
      )
    }
  }

  /// Each step lasts 6 s, and gives the members and the list; `?` fails a roll call.
  @Test(arguments: [
    "vvv:123 vvl:12 vdl:1 ddl:", "vvv:123 ddd:", "vvvv:1234 vvvs:123 vvss:12 vsss:1",
    "vvv:123 lll:123 vnn:123 vvl:12", "vvv:123 lll:123 lll:123 lll:", "vvdd:12 llvv:34",
    "vvvvv:12345 ?vvvss:12345 sssss:12345 eeeee:12345 eeeee:12345 veeee:12345 vvvde:12345 "
      + "vvvve:12345 vvvve:1234",
    "vvv:123 vvk:12", "vvv:123 ?vvk:123 vvk:123 vvk:12", "vvv:123 vvn:123 vvn:123 vvn:12",
    "vvhhh:12 sshhh:12 eehhh:12 eehhh:12",
    "vvvvvvv:1234567 vvvssss:1234567 vvseeee:124567 vleeeee:14567",
    "vvsss:12345 vdeee:1345", "vvs:12", "vddd:1 ssss:1 eeee:1 eeee:1 eeee:1",
    "vh:1 sh:1 sp:12 sp:12 ep:2", "vh:1 vp:12 sp:2", "vp:12 sp:12 ep:12 ep:12",
    "vvh:12 ssh:12 ssp:123 eep:123 eep:123", "vp:12 sp:12 sh:1 sp:12 ep:12 ep:12",
  ])
  func `a list keeps the values that are expected back`(story: String) {
    let steps = story.split(separator: " ").map {
      $0.split(separator: ":", omittingEmptySubsequences: false).map(String.init)
    }
    var list = ValueList(Self.samples(steps[0][0]))
    for (index, step) in steps.enumerated() {
      list.record(Self.samples(step[0].filter { $0 != "?" }))
      let now = Instant.zero + Duration.seconds(6 * index)
      list.prune(reachesMost: list.needsRollCall && step[0].first != "?", now: now)
      #expect(list.lines.map(\.line).sorted().joined() == step[1], "step \(index)")
      #expect(list.nextDue > now)
    }
  }
}
