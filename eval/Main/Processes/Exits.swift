internal import EvalScenarios
internal import Glibc
internal import GrapevineCommandLine

/// Measures how fast a cluster detects that a process has died.
///
/// If Erlang is installed, an Erlang cluster is measured too.
enum Exits {
  private static let rows = [
    ("kill_ms", "kill -9, known to all"), ("leader_ms", "… of the leader, until the next leads"),
    ("large_ms", "… of a process of 1 GiB"), ("trap_ms", "a Swift trap, known to all"),
    ("erlang_ms", "Erlang: kill -9, known to all"),
  ]

  static func run(_ measurement: Measurement) throws -> Outcome {
    var times: [String: [Double]] = [:]
    var outcome = try measureGrapevine(measurement, &times)
    if let launcher = try ErlangMember.launcher() {
      let mesh = Mesh(launcher)
      for run in 1...measurement.options.runs {
        measurement.progress.report("Erlang, run \(run) of \(measurement.options.runs)")
        try mesh.grow(to: measurement.options.nodes)
        times["erlang_ms", default: []].append(try mesh.kill(0, with: SIGKILL).known)
      }
    } else {
      outcome.lines.append("Erlang was not measured: erl is not installed (Debian: erlang-base).")
    }
    outcome.figures += rows.map { ($0.0, Percentiles(times[$0.0] ?? []).json) }
    let table = TextTable.times(rows.map { ($1, Percentiles(times[$0] ?? [])) })
    outcome.lines = table + [""] + outcome.lines
    return outcome
  }

  private static func measureGrapevine(
    _ measurement: Measurement,
    _ times: inout [String: [Double]]
  ) throws -> Outcome {
    let options = measurement.options
    let backtrace = getenv("SWIFT_BACKTRACE").map { ["SWIFT_BACKTRACE=\(String(cString: $0))"] }
    let mesh = Mesh { _, seed in
      try ChildProgram(
        ["/proc/self/exe", "exits", "--member-of", seed ?? "none"],
        environment: ChildProgram.environment() + (backtrace ?? [])
      )
    }
    /// Restores the cluster to full size, and returns the index of a member that isn't the leader.
    func follower() throws -> Int {
      try mesh.grow(to: options.nodes)
      return try mesh.waitForLeader().index == 0 ? 1 : 0
    }
    var descriptors: [Double] = []
    for run in 1...options.runs {
      measurement.progress.report("run \(run) of \(options.runs)")
      var victim = try follower()
      descriptors += mesh.members.map { Double($0.program.descriptorCount) }
      times["kill_ms", default: []].append(try mesh.kill(victim, with: SIGKILL).known)
      try mesh.grow(to: options.nodes)
      let killed = try mesh.kill(try mesh.waitForLeader().index, with: SIGKILL).at
      let gap = try mesh.waitForLeader(after: killed).since - killed
      times["leader_ms", default: []].append(Double(gap) / 1_000)
      victim = try follower()
      mesh.members[victim].program.send(ExitMember.growSignal)
      try mesh.wait(for: "grown", in: mesh.members[victim].program, after: 0)
      times["large_ms", default: []].append(try mesh.kill(victim, with: SIGKILL).known)
      victim = try follower()
      times["trap_ms", default: []].append(try mesh.kill(victim, with: ExitMember.trapSignal).known)
    }
    var outcome = Outcome()
    let (counts, falseDown) = (Percentiles(descriptors), mesh.falseDownCount)
    outcome.add(["descriptors": counts, "false_down": falseDown])
    outcome.lines = [
      "descriptors of a process: \(counts?.text(digits: 0) ?? "-")",
      "live members reported down: \(falseDown)",
    ]
    if falseDown > 0 { outcome.failures = ["live members reported down: \(falseDown)"] }
    return outcome
  }
}
