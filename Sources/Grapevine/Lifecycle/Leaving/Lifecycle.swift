import GrapevineCore
import GrapevineRequests
import GrapevineTransport

/// How far a node has come in leaving, and whether it has closed or lost its name.
struct Lifecycle: Sendable {
  enum Phase: Sendable, Equatable {
    /// The node takes part, perhaps in its drain period.
    case member
    /// The node refuses new writes and messages, and is delivering the earlier ones.
    case delivering
    /// The node is telling other members that it has left.
    case notifying
    case left(LeaveReport)
  }

  var phase: Phase = .member
  /// The instance that won a name conflict with this node and keeps the name.
  var successor: MemberID?
  var isClosed: Bool = false

  /// Whether the node has yet to tell the other members that it has left.
  var isBeforeNotifying: Bool { phase == .member || phase == .delivering }
}

extension NodeHub {
  var isClosed: Bool { lifecycle.withLock { $0.isClosed } }

  /// Whether the leave has started or finished; false during the drain period.
  var isLeaving: Bool { lifecycle.withLock { $0.phase != .member } }

  /// Whether the node runs, and has yet to tell the other members that it has left.
  var isMember: Bool {
    lifecycle.withLock { $0.isBeforeNotifying && !$0.isClosed && $0.successor == nil }
  }

  /// The outcome of the leave; nil until it has finished.
  var leaveReport: LeaveReport? {
    lifecycle.withLock { if case .left(let report) = $0.phase { report } else { nil } }
  }

  /// The node's own view of whether it participates in the cluster.
  var status: Node.Status {
    lifecycle.withLock { state in
      if state.isClosed { return .closed }
      if state.phase != .member { return .left }
      return state.successor.map { .nameTaken(by: $0) } ?? .active
    }
  }

  /// Returns why the node emits no more events (closed or name taken), or nil if it still runs.
  func endReason(_ name: String) -> NodeError? {
    let (successor, isClosed) = lifecycle.withLock { ($0.successor, $0.isClosed) }
    if let successor { return NodeError(StateError.nameTaken(by: successor), name: name) }
    return isClosed ? .closed(name) : nil
  }

  /// Throws if the node has left, lost its name or been closed.
  func checkActive(_ name: String) throws(NodeError) {
    switch status {
    case .active: break
    case .left: throw .left(name)
    case .nameTaken(let winner): throw NodeError(StateError.nameTaken(by: winner), name: name)
    case .closed: throw .closed(name)
    }
  }

  /// Makes the node refuse new writes and messages; call this under the engine's lock.
  func beginLeaving() {
    messages.setPhase(.leaving)
    lifecycle.withLock { if $0.phase == .member { $0.phase = .delivering } }
    collectLeaveStep()
  }

  /// Starts the engine's leave, unless it has started or the node is closed.
  func beginNotifying(_ engine: inout Engine, now: Instant) {
    messages.setPhase(.left)
    let isFirst = lifecycle.withLock { state in
      guard state.isBeforeNotifying, !state.isClosed else { return false }
      state.phase = .notifying
      return true
    }
    guard isFirst else { return }
    collectLeaveStep()
    engine.leave(now: now)
  }

  /// Marks the node as closed so that no new wait starts; returns false if it was already closed.
  func beginClosing() -> Bool { lifecycle.withLock { !exchange(&$0.isClosed, with: true) } }
}
