package import GrapevineCore

/// Checks that an engine's deadlines are neither missed nor so frequent that it spins.
///
/// It trusts the due times of the engine's individual timers.
package final class DeadlineCheck: Check {
  package static var name: String { "deadline" }
  package static var guarantee: String {
    "after advance(to:) nothing is overdue, the next deadline is in the future, at most an "
      + "interval away and no later than anything is due, and no engine wakes up far more often "
      + "than it has work"
  }

  /// The maximum number of wake-ups per engine and second, regardless of load.
  package static let wakeLimit = 20_000
  /// The wake-ups per second that an idle engine is allowed, for example to handle timeouts.
  ///
  /// The total allowance is more than twice the highest count seen in random runs.
  static let idleWakeLimit = 200
  /// The wake-ups allowed per round, on top of one per member and one per unit of work.
  static let roundWakeLimit = 30
  /// The maximum number of engine calls at one instant.
  ///
  /// The limit must be high enough for the backlog after a pause.
  package static let callLimit = 1_000_000

  private struct State {
    /// The longest time from one round to the next.
    let roundSpan: TimeAmount
    /// The wake-ups allowed per second, on top of one per member and one per unit of work.
    let idleWakeLimit: Int
    /// The units of work in the current second.
    ///
    /// Each message packet sent is one unit, and so is each input other than a wake-up.
    var workCount = 0
    var previousWorkCount = 0
    var callCount = 0
    var calledAt: UInt64 = .max
    var wakeCount = 0
    var windowStart: UInt64 = 0

    init(interval: TimeAmount) {
      roundSpan = interval + interval.tenth
      let roundCount = Int((.seconds(1) + interval - .nanoseconds(1)) / interval)
      idleWakeLimit = DeadlineCheck.idleWakeLimit + DeadlineCheck.roundWakeLimit * roundCount
    }

    /// Counts an engine call, and returns a description of the violation if there is one.
    mutating func recordCall(
      _ input: Input,
      _ memberCount: Int,
      at time: UInt64,
      reading: Instant
    ) -> String? {
      if calledAt != time {
        calledAt = time
        callCount = 0
      }
      callCount += 1
      guard callCount < DeadlineCheck.callLimit else {
        return "the engine was called \(callCount) times at one moment"
      }
      if time - windowStart >= 1_000_000_000 {
        previousWorkCount = time - windowStart < 2_000_000_000 ? workCount : 0
        windowStart = time
        wakeCount = 0
        workCount = 0
      }
      guard case .deadline(let next) = input else {
        workCount += 1
        return nil
      }
      guard next > reading else {
        return "after advance(to: \(reading.nanoseconds)) the next deadline is not later: "
          + "\(next.nanoseconds)"
      }
      wakeCount += 1
      let work = workCount + previousWorkCount
      return wakeCount < min(DeadlineCheck.wakeLimit, idleWakeLimit + memberCount + work)
        ? nil : "the engine woke up \(wakeCount) times in a second, with \(work) other inputs"
    }
  }

  private var states: [State] = []
  package unowned(unsafe) let simulation: Simulation

  package init(_ simulation: Simulation) { self.simulation = simulation }

  package func didStart(_ node: Int) {
    let interval = TimeAmount(simulation.nodes[node].configuration.interval)
    let state = State(interval: interval)
    if node == states.count { states.append(state) } else { states[node] = state }
  }

  /// Counts message packets as work, because each channel has its own polling timer.
  package func didSend(_ packet: [UInt8], from node: Int, to target: Endpoint) {
    if packet.isChannelPacket { states[node].workCount += 1 }
  }

  package func didHandle(_ input: Input, _ engine: Engine, at node: Int) {
    let reading = simulation.clockReading(of: node)
    let detail = states[node]
      .recordCall(input, engine.memberCount, at: simulation.time, reading: reading)
    if let detail { fail(node, detail) }
    if case .deadline(let next) = input {
      let due = engine.earliestDue
      if due <= reading || due < next {
        fail(
          node,
          "at \(reading.nanoseconds) the next deadline is \(next.nanoseconds), "
            + "but something is due at \(due.nanoseconds)"
        )
      }
    }
    // The next round is always due within one interval plus jitter.
    let next = simulation.nodes[node].reportedDeadline
    if next > reading.advanced(by: states[node].roundSpan), !engine.isSuperseded {
      fail(
        node,
        "at \(reading.nanoseconds) the next deadline is \(next.nanoseconds), beyond the next round"
      )
    }
  }
}
