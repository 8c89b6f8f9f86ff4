import TestSupport
import Testing

@testable import EvalScenarios
@testable import GrapevineCommandLine
@testable import eval

/// Tests of the `scale` scenario, which compares clusters of several sizes with a model.
@Suite(.computing, .timeLimit(.minutes(15))) struct ScaleTests {
  @Test(arguments: [(2, 1), (64, 1), (100, 2), (1_000, 2), (4_096, 3), (10_000, 3)])
  func `a push takes as many hops as its tree is deep`(nodes: Int, hops: Int) throws {
    let model = ScaleModel(try options("scale"))
    #expect(model.figures(of: nodes)["hops.p50"] == Double(hops))
    #expect(model.figures(of: nodes)["propagation_ms.p50"] == Double(hops))
  }

  @Test(.slow) func `the measured traffic of each size is within 5 percent of the prediction`()
    throws
  {
    let options = try options("scale", "--nodes=100", "--runs=1")
    let progress = Progress(isTerminal: false, write: { _ in })
    let outcome = try Program.measureNested(options, progress)
    #expect(outcome.failures.isEmpty, "\(outcome.failures)")
    #expect(outcome.lines.count { $0.hasPrefix("  predicted") } == 2)
    #expect(outcome.lines.contains { $0.hasPrefix("64 ") })
    #expect(outcome.lines.contains { $0.hasPrefix("100 ") })
    let model = ScaleModel(options)
    guard case .array(let sizes)? = outcome.figures.first?.value else {
      Issue.record("no figures of sizes")
      return
    }
    for (object, nodes) in zip(sizes, ScaleSweep.sizes) {
      guard case .object(let fields) = object,
        case .number(let bytes)? = fields.first(where: { $0.0 == "bytes_per_node_per_s" })?.1
      else {
        Issue.record("no bytes of \(nodes) nodes")
        continue
      }
      guard case .integer(let peak)? = object.member("peak_rss_bytes"),
        case .number(let seconds)? = object.member("wall_s")
      else {
        Issue.record("neither memory nor time of \(nodes) nodes")
        continue
      }
      #expect(peak > 1_000_000 && seconds > 0)
      let reckoned = try #require(model.figures(of: nodes)["bytes_per_node_per_s"])
      #expect(abs(bytes - reckoned) < 0.05 * reckoned, "\(bytes) bytes, \(reckoned) reckoned")
    }
    guard case .array(let costs)? = outcome.figures.last?.value else {
      Issue.record("no figures of members")
      return
    }
    #expect(costs.count == 6)
    #expect(outcome.lines.contains { $0.hasPrefix("keys of a member") })
  }

  // Sizes are stubbed: real ones need a separate process, because parallel tests allocate too.
  @Test func `a member's memory above that of an empty member is divided among its keys`() throws {
    var costs = Outcome()
    MemberCost.report([0, 4], to: &costs) { $0 == 0 ? 160 : 360 }
    #expect(
      costs.lines == [
        "keys of a member   bytes per member   bytes per key",
        "0                               160               -",
        "4                               360              50",
      ]
    )
    guard case .array(let objects)? = costs.json.member("member_costs") else {
      Issue.record("not one object for each")
      return
    }
    #expect(objects.first?.member("bytes_per_entry") == nil)
    guard case .number(50)? = objects.last?.member("bytes_per_entry") else {
      Issue.record("no bytes of an entry")
      return
    }
  }

  @Test(arguments: [
    (64, [64]), (99, [64, 99]), (100, [64, 100]), (500, [64, 100, 500]),
    (1_000, [64, 100, 1_000]), (4_000, [64, 100, 1_000, 4_000]),
  ])
  func `the requested size is measured, as are the standard sizes below it`(
    nodes: Int,
    sizes: [Int]
  ) {
    #expect(ScaleSweep.sizes(upTo: nodes) == sizes)
  }

  @Test func `unsupported sizes and options are rejected with an explanation`() {
    #expect(failure(["scale", "--nodes=63"])?.contains("for scale it must be at least 64") == true)
    #expect(failure(["scale", "--nodes=4001"])?.contains("at most 4000") == true)
    #expect(failure(["scale", "--network=loopback"])?.contains("doesn't apply to scale") == true)
    #expect(failure(["scale", "--loss=0.1"])?.contains("doesn't apply to scale") == true)
  }
}
