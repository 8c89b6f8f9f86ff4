internal import EvalScenarios
internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

/// Times each call in turns with its floor, and prints one table.
enum Calls {
  /// A call and its floor; both get a number that differs each time.
  struct Row: Sendable {
    typealias Work = @Sendable (Int) async throws -> Void

    let name: String
    /// The time before each turn, which lets the nodes become idle.
    var pause: Duration = .zero
    /// The number of calls that a turn's closure makes.
    var batch: Int = 1
    let call: Work
    let floor: Work
  }

  private static let rowTime: Duration = .seconds(1)

  static func run(_ measurement: Measurement) throws -> Outcome {
    var outcome = Outcome()
    let cluster = try SendSpeed.blocking { try await CallCluster() }
    let command = try CommandCalls(joining: cluster.nodes[0].address)
    defer { withExtendedLifetime(command) {} }
    let calls = try SendSpeed.blocking { try await cluster.rows() } + (command?.rows ?? [])
    let rows: Column.Rows = try calls.map { row in
      measurement.progress.report(row.name)
      let (time, floor) = try SendSpeed.blocking { try await microseconds(of: row) }
      return (row.name, ["time_us": time, "floor_us": floor, "ratio": time / floor])
    }
    let columns = [
      Column("µs", "time_us") { $0.fixed($0 < 9.95 ? 2 : 0) },
      Column("floor, µs", "floor_us") { $0.fixed($0 < 9.95 ? 2 : 0) },
      Column("times the floor", "ratio", digits: 1),
    ]
    outcome.figures = [("calls", .object(rows))]
    outcome.lines = TextTable.lines("call", columns, rows)
    if command == nil { outcome.lines += ["", "To time the command too, build grapevine first."] }
    return outcome
  }

  private static func microseconds(of row: Row) async throws -> (call: Double, floor: Double) {
    var (times, number): ([[Double]], Int) = ([[], []], 0)
    let end = MachineClock.now + rowTime
    while MachineClock.now < end || times[0].count < 15 {
      for (index, work) in [row.call, row.floor].enumerated() {
        if row.pause > .zero { try await Task.sleep(for: row.pause) }
        number += 1
        let time = try await ContinuousClock().measure { try await work(number) }
        times[index].append(time / .microseconds(row.batch))
      }
    }
    let medians = times.map { $0.sorted()[$0.count / 2] }
    return (medians[0], medians[1])
  }
}
