internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

/// A message from another thread or task to the ``NodeSession`` thread.
enum NodeMessage: Sendable {
  /// A line to print, with the time of its event.
  case line(SessionLine, at: Instant = MachineClock.now)
  /// A join address hasn't answered yet and is being retried.
  case waiting([AddressFailure])
  case connected([String])
  case joinEnded(Joiner.Outcome)
  case stateChanged
  case signal(CInt)
  /// The node has left, and the associated value is the last line to print.
  case left(SessionLine)
}

extension Node {
  /// Forwards all member events to a session's mailbox.
  func forward(_ notices: EventStream, to mailbox: Mailbox<NodeMessage>) async {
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
