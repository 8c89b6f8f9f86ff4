package import GrapevineCore

/// Checks that no live member is reported as down unless a recent fault explains it.
///
/// Only these faults explain such a report, and only for ``window``:
///
/// - network-wide conditions that are worse than members must tolerate;
/// - a pause of the member;
/// - a partition that cuts off the member or the reporting node from at least a quarter of the
///   nodes;
/// - too little bandwidth or too much clock drift at the member or the reporting node;
/// - a second process with the member's name, or an earlier process with the member's identity.
///
/// A fault that affects only the suspecting observers doesn't explain a report, because the
/// reporting node must probe the member itself.
///
/// A node that has just joined may adopt a down status from the node that it joined through. The
/// check has already verified that other node's report.
///
/// In the fault-free phase, past faults don't count. Only a current name conflict or a latency
/// above the limit explains a report.
package final class FalsePositiveCheck: Check {
  package static var name: String { "verdicts" }
  package static var guarantee: String {
    "no live member is reported as down unless recent faults explain it"
  }

  /// How long a past fault can still explain a report that a member is down.
  ///
  /// This covers twice the slowest detection path, plus the time to disseminate and refute the
  /// report. On that path, a member is suspected after up to 20 intervals of silence. A single
  /// suspicion must then last 20 more intervals.
  package static let window = Duration.seconds(30)
  /// The minimum length of the window, in the member's intervals.
  static let windowIntervals: UInt64 = 60
  /// The longest pause that doesn't explain a down report, in intervals.
  ///
  /// A member is suspected after 2.4 intervals of silence, and declared down three intervals later.
  package static let pauseIntervals: UInt64 = 2
  /// The number of intervals within which a resumed node reads its backlog.
  static let backlogIntervals: UInt64 = 2
  /// The packet loss rate that members must tolerate.
  static let lossLimit = 0.25
  /// Members must tolerate a latency of up to one interval divided by this number.
  static let latencyDivisor: UInt64 = 4
  /// The datagram size that a path needs in order to reliably deliver down reports and refutations.
  static let datagramSizeMinimum = 512
  /// Below this bandwidth, in bytes per second, stream data can delay a heartbeat for too long.
  static let bandwidthMinimum: UInt64 = 2_000_000
  /// The clock drift that members must tolerate, in parts per million.
  ///
  /// The limit equals the jitter of the interval.
  static let driftLimit: Int64 = 100_000
  /// The maximum ratio between the intervals of any two nodes.
  static let intervalRatioLimit: UInt64 = 2
  /// A member may be declared down if it is cut off from at least 1/`cutOffDivisor` of the others.
  ///
  /// If it is cut off from fewer, indirect probes must keep it alive.
  static let cutOffDivisor = 4

  package unowned(unsafe) let simulation: Simulation

  package init(_ simulation: Simulation) { self.simulation = simulation }

  package func didEmit(_ event: EngineEvent, by observer: Int) {
    guard case .member(.down(let id)) = event, simulation.checksFalsePositives,
      let instance = simulation.faults.instance(of: id), instance.endedAt == nil,
      simulation.nodes[instance.node].state == .running
    else { return }
    let faultWindow = windowLength(of: instance.node)
    let isDegraded = simulation.faults.lastDegraded(at: simulation.time) == simulation.time
    if simulation.faultFreeNodes.isSuperset(of: [observer, instance.node]), !isDegraded,
      !simulation.hasNameConflict(instance.node)
    {
      fail(observer, "reports \(id) as down, but it runs and there are no faults")
      return
    }
    guard !isExplained(instance, observer, id, faultWindow) else { return }
    fail(
      observer,
      "reports \(id) as down, but it runs, and no fault of the last \(faultWindow / 1_000_000) ms "
        + "explains it"
    )
  }

  private func isExplained(
    _ instance: FaultLog.Instance,
    _ observer: Int,
    _ id: MemberID,
    _ faultWindow: UInt64
  ) -> Bool {
    let (faults, time) = (simulation.faults, simulation.time)
    // Extend the window for a node that has just resumed. It first reads packets that were sent
    // before or during its pause.
    let interval = simulation.nodes[observer].configuration.interval.wholeNanoseconds
    let backlogStart = time - min(time, Self.backlogIntervals * interval)
    let faultWindow = faultWindow + faults.lengthOfPause(observer, endedSince: backlogStart)
    func isRecent(_ moment: UInt64?) -> Bool {
      moment.map { time - $0 <= faultWindow } ?? false
    }
    return isRecent(faults.lastDegraded(at: time)) || isRecent(faults.lastPause(instance.node))
      || isRecent(faults.lastCutOff(instance.node, at: time))
      || isRecent(faults.lastCutOff(observer, at: time))
      || (instance.isReused && isRecent(instance.startedAt))
      || isRecent(faults.lastNameConflict(id.name)) || simulation.hasNameConflict(instance.node)
      || isAdoptedOnJoin(id, observer, isRecent)
  }

  /// Returns whether a node that has just joined reports a previously unknown member as down.
  ///
  /// A new member adopts the statuses of the node that it joined through. That node may list live
  /// members as down, for example if it reaches them only by stream, or is cut off from all but new
  /// members. The check has already verified that node's reports.
  private func isAdoptedOnJoin(_ id: MemberID, _ observer: Int, _ isRecent: (UInt64?) -> Bool)
    -> Bool
  {
    let faults = simulation.faults
    guard isRecent(faults.instance(of: faults.identity(of: observer))?.startedAt) else {
      return false
    }
    return simulation.nodes[observer].events.all.contains { observed in
      observed.time == simulation.now && observed.event == .member(.joined(id))
    }
  }

  /// Returns how long after a fault its effects on the node may show, in nanoseconds.
  private func windowLength(of node: Int) -> UInt64 {
    let interval = simulation.nodes[node].configuration.interval.wholeNanoseconds
    return max(Self.window.wholeNanoseconds, Self.windowIntervals * interval)
  }

  /// Returns the longest pause that doesn't explain a report that the node is down.
  static func pauseLimit(interval: Duration) -> UInt64 {
    pauseIntervals * interval.wholeNanoseconds
  }
}
