internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

/// What other threads tell the one that a node's session runs on.
enum NodeMessage: Sendable {
  /// Something to print, and when it happened.
  case line(SessionLine, at: Instant = MachineClock.now)
  /// Nobody has answered so far.
  case waiting([AddressFailure])
  case connected([String])
  case joinEnded(Joining.Outcome)
  case stateChanged
  case signal(CInt)
  /// The node has left, and this is its last line.
  case left(SessionLine)
}

extension Node {
  /// Tells a session all that happens to other members.
  func report(_ notices: EventStream, to mailbox: Mailbox<NodeMessage>) async {
    for await notice in notices {
      let now = MachineClock.now
      switch notice {
      case .missed(let count, let members):
        let text = "events dropped because the output fell behind: \(count)"
        let line = SessionLine("missed", "\(text); members: \(members.count)", ["count": count])
        await mailbox.send(.line(line, at: now))
      case .event(let event): await mailbox.send(.line(SessionLine(event, at: self), at: now))
      }
    }
  }
}
