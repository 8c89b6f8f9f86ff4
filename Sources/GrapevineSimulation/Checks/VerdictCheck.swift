import GrapevineCore

/// Holds each verdict that is told on a member that lives against what was done to it.
///
/// Only these faults explain it, and only for ``window``:
///
/// - conditions in the whole network that are worse than members must tolerate;
/// - a pause of the member;
/// - a cut between a quarter of the nodes and the member, or the node that reports it;
/// - a second process with the member's name, or an earlier one with its identity.
///
/// Faults of the suspecting observers explain nothing: each node must ask the member itself. A
/// newcomer may adopt a status from the member that it joins, which was checked when it reported
/// it. In the fault-free phase only a latency above the limit explains it.
package final class VerdictCheck: Check {
  package override class var name: String { "verdicts" }
  package override class var reason: String {
    "no live member is reported as down unless recent faults explain it"
  }
  package override class var isForMeasuring: Bool { true }

  /// How long after a fault it still explains a verdict: twice the time in which the slowest way
  /// to a verdict ends (a silence that counts for at most 20 intervals, and 20 more until a single
  /// accuser's word is enough), and what it takes a verdict to spread and be refuted.
  package static let window = Duration.seconds(30)
  /// The least of ``window``, in intervals of the member.
  static let windowIntervals: UInt64 = 60
  /// Pauses of up to so many of its intervals explain nothing: it takes 2.4 of silence to be
  /// suspected, and three more until a verdict.
  static let pauseIntervals: UInt64 = 2
  /// Within so many intervals a node that wakes reads what waited for it.
  static let backlogIntervals: UInt64 = 2
  /// The share of lost packets that members must tolerate.
  static let lossLimit = 0.25
  /// Latencies up to this part of an interval are within the deviation that members allow for.
  static let latencyDivisor: UInt64 = 4
  /// Paths that take less carry no verdicts and refutations with certainty.
  static let datagramSizeMinimum = 512
  /// On slower lines a heartbeat waits long behind a stream.
  static let bandwidthMinimum: UInt64 = 2_000_000
  /// Clocks may be off by as much as the intervals jitter, in parts of a million.
  static let driftLimit: Int64 = 100_000
  /// One interval may be so many times another.
  static let intervalRatioLimit: UInt64 = 2
  /// A member that can't be reached from a part of the others of one in so many may be called
  /// down; if it is from fewer, relays must save it.
  static let cutDivisor = 4

  override func told(_ event: EngineEvent, by observer: Int) {
    guard case .member(.down(let id)) = event, simulation.judgesVerdicts,
      let life = simulation.faults.life(of: id), life.ended == nil,
      simulation.nodes[life.node].state == .running
    else { return }
    let memory = memory(of: life.node)
    let isWild = simulation.faults.lastWild(at: simulation.time) == simulation.time
    if simulation.peaceful.isSuperset(of: [observer, life.node]), !isWild,
      !simulation.hasRival(life.node)
    {
      fail(observer, "reports \(id) as down, but it runs and there are no faults")
      return
    }
    guard !isExplained(life, observer, id, memory) else { return }
    fail(
      observer,
      "reports \(id) as down, but it runs, and no fault of the last \(memory / 1_000_000) ms "
        + "explains it"
    )
  }

  private func isExplained(
    _ life: FaultLog.Life,
    _ observer: Int,
    _ id: MemberID,
    _ memory: UInt64
  ) -> Bool {
    let (faults, time) = (simulation.faults, simulation.time)
    // Who wakes reads first what was sent to it while it slept, or before.
    let interval = simulation.nodes[observer].configuration.interval.wholeNanoseconds
    let wokeSince = time - min(time, Self.backlogIntervals * interval)
    let memory = memory + faults.lengthOfPause(observer, endedSince: wokeSince)
    func isRecent(_ moment: UInt64?) -> Bool {
      moment.map { time - $0 <= memory } ?? false
    }
    return isRecent(faults.lastWild(at: time)) || isRecent(faults.lastPause(life.node))
      || isRecent(faults.lastCutOff(life.node, at: time))
      || isRecent(faults.lastCutOff(observer, at: time))
      || (life.isReused && isRecent(life.began))
      || isRecent(faults.lastRivalry(id.name)) || simulation.hasRival(life.node)
      || isHearsay(id, observer, isRecent)
  }

  /// Says whether a newcomer tells a verdict with its first word of the member.
  ///
  /// It takes over what the one by whom it joined holds, which may reach others by streams alone,
  /// or be cut off from all but newcomers. That one was held to account when it told the verdict.
  private func isHearsay(_ id: MemberID, _ observer: Int, _ isRecent: (UInt64?) -> Bool) -> Bool {
    let faults = simulation.faults
    guard isRecent(faults.life(of: faults.identity(of: observer))?.began) else { return false }
    return simulation.nodes[observer].events.all.contains { told in
      told.time == simulation.now && told.event == .member(.joined(id))
    }
  }

  /// How long after a fault its consequences may show.
  private func memory(of node: Int) -> UInt64 {
    let interval = simulation.nodes[node].configuration.interval.wholeNanoseconds
    return max(Self.window.wholeNanoseconds, Self.windowIntervals * interval)
  }

  /// The longest pause of a node that explains no verdict.
  static func pauseLimit(interval: Duration) -> UInt64 {
    pauseIntervals * interval.wholeNanoseconds
  }
}
