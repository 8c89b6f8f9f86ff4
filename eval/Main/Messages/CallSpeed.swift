internal import EvalScenarios
internal import Grapevine
internal import GrapevineCommandLine

/// Compares concurrent `ask` calls between two processes with Erlang's `gen_server:call`.
enum CallSpeed {
  static let echo: ClusterQuestion<[UInt8], [UInt8]> = ClusterQuestion("echo")

  private static let callerCount: Int = 64
  private static let payloadSize: Int = 100
  /// The number of rounds, in which the two systems alternate for one second each.
  private static let roundCount: Int = 5

  /// Measures calls from `node` to the member "receiver", and adds the result to `outcome`.
  static func run(from node: Node, _ outcome: inout Outcome) throws {
    let folder = try TemporaryFolder()
    defer { withExtendedLifetime(folder) {} }
    let erlang = try startErlang(in: folder.path)
    defer { for member in erlang?.members ?? [] { member.program.kill() } }
    var (ours, theirs) = (0.0, 0.0)
    for _ in 0..<roundCount {
      theirs += try erlang.map(countCalls) ?? 0
      ours += try SendSpeed.blocking { try await countCalls(from: node) }
    }
    let rounds = Double(roundCount)
    let name = "\(callerCount) callers, \(payloadSize) bytes"
    var figures: JSON = ["asks_per_s": ours / rounds]
    if erlang != nil {
      figures = [
        "asks_per_s": ours / rounds, "erlang_per_s": theirs / rounds, "ratio": ours / theirs,
      ]
    }
    let rows: Column.Rows = [(name, figures)]
    let columns = [
      Column("asks/s", "asks_per_s"), Column("Erlang's calls/s", "erlang_per_s"),
      Column("ratio", "ratio", digits: 2),
    ]
    outcome.figures.append(("calls", .object(rows)))
    outcome.lines += [""] + TextTable.lines("", erlang == nil ? [columns[0]] : columns, rows)
    if erlang == nil { outcome.lines.append("To compare with Erlang, install erlang-base.") }
  }

  /// Starts two Erlang nodes with the default schedulers, or returns nil without Erlang.
  private static func startErlang(in folder: String) throws -> Mesh? {
    guard PeerSystem.erlang.missingPackages().isEmpty else { return nil }
    let mesh = Mesh(try PeerSystem.buildErlang("calls", in: folder, flags: ["-noshell"]))
    for _ in 0..<2 { try mesh.start(joining: nil) }
    return mesh
  }

  private static func countCalls(in mesh: Mesh) throws -> Double {
    let (caller, begin) = (mesh.members[0].program, Mesh.now)
    caller.write("\(mesh.members[1].name) \(callerCount) \(payloadSize) 1000")
    // Stay off the processors while Erlang runs.
    try SendSpeed.blocking { try await Task.sleep(for: .seconds(1)) }
    return Double(try mesh.wait(for: "made", in: caller, after: begin).words[1]) ?? 0
  }

  private static func countCalls(from node: Node) async throws -> Double {
    let (payload, end) = (
      [UInt8](repeating: 1, count: payloadSize), ContinuousClock.now + .seconds(1)
    )
    return try await withThrowingTaskGroup(of: Double.self) { group in
      for _ in 0..<callerCount {
        group.addTask {
          var count = 0.0
          while .now < end {
            _ = try await node.ask(echo, payload, to: "receiver")
            count += 1
          }
          return count
        }
      }
      var total = 0.0
      for try await count in group { total += count }
      return total
    }
  }
}
