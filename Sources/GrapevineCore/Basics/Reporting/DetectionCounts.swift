/// How many members a node has seen go down, by detection method.
package struct DetectionCounts: Sendable, Hashable {
  /// Members whose process exited, as shown by closed connections.
  package internal(set) var exit = 0
  /// Members that stayed silent, and didn't refute the suspicion.
  package internal(set) var silence = 0
  /// Members that another node reported as down.
  package internal(set) var report = 0
}

/// How a node found out that a member is down.
package enum Detection: Sendable {
  case exit
  case silence
  case report
  /// The member was already down when this node first heard of it.
  case history

  /// The name in logs and JSON.
  package var name: String { self == .exit ? "exit" : self == .silence ? "silence" : "report" }
}

extension LocalNode {
  /// Counts a member going down, and emits the events for it.
  mutating func emitDown(_ id: MemberID, by detection: Detection) {
    switch detection {
    case .exit: outbox.detections.exit += 1
    case .silence: outbox.detections.silence += 1
    case .report, .history: outbox.detections.report += 1
    }
    emit(.detail(.down(id, by: detection)))
    emit(.member(.down(id)))
  }
}
