internal import EvalScenarios
internal import Glibc
internal import GrapevineCommandLine
internal import GrapevineCore

/// The work of `eval peers`, which is the same for each system that offers it.
///
/// Each time is in milliseconds, from a command or signal until the last member's timestamp. A
/// time beyond its limit is infinite, so that it still counts for the median.
final class PeerTrial {
  private let options: Options
  private let progress: EvalScenarios.Progress
  private let system: PeerSystem
  private let programs: PeerSystem.Programs
  private let mesh: Mesh
  /// The mark that each member has last set.
  private var marks: [Int]

  /// Longer than Erlang takes to detect silence.
  private static let membershipLimit: Duration = .seconds(150)
  private static let updateLimit: Duration = .seconds(10)
  /// The time between two victims, which is no multiple of any system's interval.
  private static let victimPause: Duration = .milliseconds(1_670)
  /// How long all packets are counted after a signal.
  private static let packetTime: Duration = .milliseconds(250)
  private static let keyCount: Int = 10_000

  init(_ measurement: Measurement, _ system: PeerSystem, in folder: String) throws {
    (options, progress) = (measurement.options, measurement.progress)
    (self.system, programs) = (system, try system.prepare(in: folder))
    mesh = Mesh(programs.launcher)
    marks = Array(repeating: 0, count: options.nodes)
  }

  func run() throws -> JSON {
    let join = try joinAll()
    // The keys travel in clusters of their own, while this one becomes idle.
    let settled = MachineClock.now + options.duration
    sleep(until: MachineClock.now + options.duration / 2, "settling")
    let sync = system.hasMembership ? try (0..<options.runs).map(fetchKeys) : []
    sleep(until: settled, "settling")
    let idle = cost { sleep(until: MachineClock.now + options.duration, "idle") }
    let memory = processes.reduce(0) { $0 + ProcessMemory.proportional(of: $1.pid) }
    let quiet = write(isBusy: false)
    warmUp()
    let busy = write(isBusy: true)
    let kill = system.reportsExits ? end(with: SIGKILL, "killed processes") : nil
    let silence = system.hasMembership ? end(with: SIGSTOP, "dead hosts") : nil
    return [
      "update_ms": quiet.times, "busy_update_ms": busy.times, "kill_ms": kill?.times,
      "kill_packets": kill?.packets, "silence_ms": silence?.times, "join_ms": join,
      "sync_ms": Percentiles(sync), "idle": idle, "busy": busy.cost,
      "memory_bytes": memory / options.nodes, "false_down": mesh.falseDownCount,
    ]
  }
}

// MARK: Steps
extension PeerTrial {
  /// Joins all members at once, and returns the time until half of them know all others.
  ///
  /// The last member would make a poor figure: in memberlist, it takes either a second or, if it
  /// misses a join, the minute until its next state exchange. Such a member joins again here.
  private func joinAll() throws -> Double? {
    for number in 1...options.nodes {
      progress.report("starting process \(number) of \(options.nodes)")
      try mesh.start(joining: nil)
    }
    tell(mesh.members, "expect \(options.nodes)", "starting")
    guard system.hasMembership else { return nil }
    let (members, begin) = (mesh.members, Mesh.now)
    for member in members.dropFirst() { member.program.write("join \(members[0].address)") }
    while .microseconds(Mesh.now - begin) < Self.membershipLimit {
      sleep(until: MachineClock.now + .seconds(2), "joining")
      tell(members, "report", "joining")
      let times = members.map { Mesh.lines(of: $0.program, "knows", after: 0).first?.time }
      let milliseconds = times.map { $0.map { Double($0 - begin) / 1_000 } ?? .infinity }
      guard let median = Percentiles(milliseconds)?.p50, median.isFinite else { continue }
      guard times.contains(nil) else { return median }
      for (member, time) in zip(members, times).dropFirst() where time == nil {
        member.program.write("join \(members[0].address)")
      }
    }
    throw CommandError("the members didn't all find each other")
  }

  private func fetchKeys(run: Int) throws -> Double {
    // An Erlang node's address follows from its number, which must therefore be unused.
    let pair = Mesh { [launcher = programs.launcher, options] in
      try launcher(options.nodes + 2 * run + $0, $1)
    }
    let (owner, fresh) = (try pair.start(joining: nil), try pair.start(joining: nil))
    let event = "holds \(Self.keyCount)"
    owner.program.write("fill \(Self.keyCount)")
    try pair.wait(for: event, in: owner.program, after: 0)
    let begin = Mesh.now
    fresh.program.write("fetch \(owner.address) \(Self.keyCount)")
    return Double(try pair.wait(for: event, in: fresh.program, after: begin).time - begin) / 1_000
  }

  /// Lets each member write once a second, so that the next step finds a steady state.
  private func warmUp() {
    let (start, count) = (MachineClock.now, options.nodes)
    for turn in 0..<Int(options.duration.seconds) * count {
      mesh.members[turn % count].program.write("set \(marks[turn % count])")
      sleep(until: start + Duration.seconds(turn + 1) / count, "warming up")
    }
  }

  /// Gives each member one turn a second, and times a write in about two turns a second.
  ///
  /// In a busy cluster, the members also write in all other turns, from 2 s before the first timed
  /// write until 2 s after the last.
  private func write(isBusy: Bool) -> (times: Percentiles?, cost: JSON) {
    let (members, count) = (mesh.members, options.nodes)
    let (margin, gap) = (isBusy ? 2 * count : 0, count / 2 + 1)
    let timedTurns = (0..<5 * options.runs).map { margin + $0 * gap }
    let phase = isBusy ? "all members write" : "updates"
    var updates: [(writer: Int, mark: Int, begin: Int)] = []
    let cost = cost {
      let start = MachineClock.now
      for turn in 0..<2 * margin + timedTurns.count * gap {
        sleep(until: start + Duration.seconds(turn) / count, phase)
        let (writer, isTimed) = (turn % count, timedTurns.contains(turn))
        if isTimed {
          marks[writer] = marks.reduce(0, max) + 1
          updates.append((writer, marks[writer], Mesh.now))
        }
        if isTimed || isBusy { members[writer].program.write("set \(marks[writer])") }
      }
    }
    sleep(until: MachineClock.now + .seconds(1), phase)
    tell(members, "report", phase)
    let times = updates.map { writer, mark, begin in
      let others = members.filter { $0.name != members[writer].name }
      return time(until: "has \(mark)", at: others, since: begin, Self.updateLimit, phase)
    }
    return (Percentiles(times), cost)
  }

  /// Signals one member in each run, and times the survivors' reports.
  ///
  /// The runs overlap, because Erlang takes a minute for a dead host. The packets count only for a
  /// run that ends within `packetTime`.
  private func end(with signal: CInt, _ phase: String)
    -> (times: Percentiles?, packets: Percentiles?)
  {
    let victims = (0..<options.runs).map { _ in
      let member = mesh.remove(mesh.members.count / 2)
      let (before, begin) = (KernelCounters.loopback?.packets, Mesh.now)
      member.program.send(signal)
      MachineClock.sleep(Self.packetTime)
      let packets = before.flatMap { old in KernelCounters.loopback.map { $0.packets - old } }
      sleep(until: MachineClock.now + (Self.victimPause - Self.packetTime), phase)
      return (member, begin, packets: packets)
    }
    tell(mesh.members, "report", phase)
    let times = victims.map { member, begin, _ in
      time(
        until: "down \(member.name)",
        at: mesh.members,
        since: begin,
        Self.membershipLimit,
        phase
      )
    }
    let packets = zip(victims, times).filter { $1 < Self.packetTime.milliseconds }.compactMap(
      \.0.packets
    )
    return (Percentiles(times), Percentiles(packets))
  }
}

// MARK: Measuring
extension PeerTrial {
  /// Waits until each member has reported `event`, and returns the time until the last one.
  private func time(
    until event: String,
    at members: [Mesh.Member],
    since begin: Int,
    _ limit: Duration,
    _ phase: String
  ) -> Double {
    var times: [Int] = []
    while times.count < members.count {
      if let line = Mesh.lines(of: members[times.count].program, event, after: begin).first {
        times.append(line.time - begin)
      } else {
        guard .microseconds(Mesh.now - begin) < limit else { return .infinity }
        let waited = (Mesh.now - begin) / 1_000_000
        tell(members[times.count...], "report", "\(phase), for \(waited) s")
      }
    }
    return Double(times.reduce(0, max)) / 1_000
  }

  /// Returns the traffic and the processor time during `body`, per member and second.
  private func cost(_ body: () -> Void) -> JSON {
    var processor: Double {
      processes.reduce(0) { $0 + processorTime(of: $1.pid).milliseconds }
    }
    let (begin, processorBefore, before) = (MachineClock.now, processor, KernelCounters.loopback)
    body()
    let divisor = MachineClock.now.duration(since: begin).seconds * Double(mesh.members.count)
    let after = KernelCounters.loopback
    return [
      "bytes_per_s": before.flatMap { old in after.map { ($0.bytes - old.bytes) / divisor } },
      "packets_per_s": before.flatMap { old in after.map { ($0.packets - old.packets) / divisor } },
      "cpu_ms_per_s": (processor - processorBefore) / divisor,
    ]
  }

  /// The members and their server, whose cost they share.
  private var processes: [ChildProgram] {
    mesh.members.map(\.program) + [programs.server].compactMap(\.self)
  }

  /// Sends a command to members, and gives them time for it.
  private func tell(_ members: some Sequence<Mesh.Member>, _ command: String, _ phase: String) {
    for member in members { member.program.write(command) }
    sleep(until: MachineClock.now + .seconds(1), phase)
  }

  private func sleep(until end: Instant, _ phase: String) {
    while case let now = MachineClock.now, now < end {
      progress.report(phase)
      MachineClock.sleep(min(.seconds(1), end.duration(since: now)))
    }
  }
}
