internal import EvalScenarios
internal import GrapevineCommandLine

/// Formats the results of `eval peers` as the Markdown table of the README.
enum PeerTable {
  private static let rows: [Column] = [
    Column("an update reaches all", "update_ms.p50", as: time),
    Column("… while all write each second", "busy_update_ms.p50", as: time),
    Column("all know of a killed process", "kill_ms.p50", as: time),
    Column("… of a dead host", "silence_ms.p50", as: time),
    Column("all join at once, half know all", "join_ms", as: time),
    Column("a new node gets 10,000 keys", "sync_ms.p50", as: time),
    Column("a node sends, idle", "idle.bytes_per_s") { "\(number($0)) B/s" },
    Column("… while all write", "busy.bytes_per_s") { "\(number($0)) B/s" },
    Column("its processor time, idle", "idle.cpu_ms_per_s") { "\(number($0)) ms/s" },
    Column("… while all write", "busy.cpu_ms_per_s") { "\(number($0)) ms/s" },
    Column("memory of its process", "memory_bytes", unit: 0x1p20) { "\(number($0)) MiB" },
  ]

  /// Returns the table, with one column for each system.
  static func lines(_ systems: Column.Rows) -> [String] {
    let versions = systems.map { version(in: $0.value) }
    let cells =
      [[""] + systems.map(\.name), ["version"] + versions]
      + rows.map { row in [row.title] + systems.map { row.cell(in: $0.value) } }
    let widths = cells[0].indices.map { column in cells.reduce(0) { max($0, $1[column].count) } }
    let rule = widths.map { String(repeating: "-", count: $0) }
    return ([cells[0], rule] + cells.dropFirst()).map { row in
      "| " + zip(row, widths).map { $0.padded(to: $1) }.joined(separator: " | ") + " |"
    }
  }

  static func version(in figures: JSON) -> String {
    if case .string(let version)? = figures.member("version") { version } else { "-" }
  }

  private static func time(_ milliseconds: Double) -> String {
    guard milliseconds.isFinite else { return "timed out" }
    return milliseconds < 999.5 ? "\(number(milliseconds)) ms" : "\(number(milliseconds / 1e3)) s"
  }

  private static func number(_ value: Double) -> String {
    value > 0 && value < 9.95
      ? value.fixed(value < 0.995 ? 2 : 1) : PageText.number(value.rounded())
  }
}
