import TestSupport
import Glibc
import Grapevine
import GrapevineTransport
import Testing

/// The durations for which the processes are stopped.
///
/// `FULL=1` selects the durations that the defaults are designed for, which take over a minute.
private struct Scale {
  let interval: Duration
  /// Two intervals: too short to be declared down.
  var shortStop: Duration { interval * 2 }
  /// Sixty intervals: always long enough to be declared down.
  var longStop: Duration { interval * 60 }
  /// Four default intervals: the time within which a resumed node must be up again.
  let recovery = Duration.seconds(2)

  static var current: Scale {
    Scale(interval: Environment.isFull ? .milliseconds(500) : .milliseconds(100))
  }
}

/// Tests processes that are paused by a signal, as a debugger, a container freezer or swapping
/// would pause them.
@Suite(.serialized, .amongFew, .timeLimit(.minutes(3))) struct PauseTests {
  private let scale = Scale.current

  @Test func `A process that pauses briefly is not declared down`() async throws {
    let nodes = try await makeChildren(4, interval: scale.interval)
    let start = try await stopBriefly(nodes[3])
    try await Task.sleep(for: scale.interval * 20)
    for node in nodes {
      #expect(node.first("event down", after: start) == nil, "\(transcripts(nodes))")
    }
  }

  @Test func `A process that pauses for long is down, and up again soon after it resumes`()
    async throws
  {
    let nodes = try await makeChildren(4, interval: scale.interval)
    let sleeper = nodes[3]
    let stop = MonotonicClock.now()
    sleeper.signal(SIGSTOP)
    for node in nodes[..<3] {
      try await eventually("\(node.name) says down", within: .seconds(30)) {
        node.first("event down d#", after: stop) != nil
      }
    }
    let rest = scale.longStop - Duration(MonotonicClock.now().since(stop))
    try await Task.sleep(for: rest)
    let wake = MonotonicClock.now()
    sleeper.signal(SIGCONT)
    for node in nodes[..<3] {
      try await eventually("\(node.name) says up") {
        node.first("event up d#", after: wake) != nil
      }
    }
    try await Task.sleep(for: scale.interval * 20)

    for node in nodes[..<3] {
      let down = try #require(node.first("event down d#", after: stop))
      let up = try #require(node.first("event up d#", after: wake))
      report("\(node.name): down \(milliseconds(stop, down)), up \(milliseconds(wake, up))")
      #expect(Duration(up.time.since(wake)) <= scale.recovery)
      #expect(node.story(of: "d") == ["joined", "down", "up"])
    }
    // The paused process attributes the silence to its own pause and suspects no member.
    #expect(try await sleeper.metric("accusations") == 0)
    #expect(try await sleeper.metric("verdicts") == 0)
    #expect(try await sleeper.metric("pauses") >= 1)
    for node in nodes {
      for other in nodes where other !== sleeper && other !== node {
        #expect(node.story(of: other.name) == ["joined"], "\(transcripts(nodes))")
      }
    }
  }

  @Test func `A process that resumes after it has expired becomes a member again`() async throws {
    let interval = Duration.milliseconds(100)
    let nodes = try await makeChildren(4, interval: interval, expiry: .seconds(1))
    let sleeper = nodes[3]
    let stop = MonotonicClock.now()
    sleeper.signal(SIGSTOP)
    for node in nodes[..<3] {
      try await eventually("\(node.name) forgets it", within: .seconds(30)) {
        node.first("event expired d#", after: stop) != nil
      }
    }
    sleeper.signal(SIGCONT)
    for node in nodes[..<3] {
      try await eventually("\(node.name) knows it again") {
        node.story(of: "d") == ["joined", "down", "expired", "joined"]
      }
    }
    try await Task.sleep(for: interval * 20)
    #expect(try await sleeper.metric("accusations") == 0)
    for node in nodes {
      #expect(try await node.ask("members", answer: "members").words.count == 5)
      for other in nodes where other !== sleeper && other !== node {
        #expect(node.story(of: other.name) == ["joined"], "\(transcripts(nodes))")
      }
    }
  }

  /// Pauses a process for `scale.shortStop` and returns when the pause began.
  ///
  /// On a busy machine the test may oversleep. The pause is then too long, so it is retried.
  private func stopBriefly(_ node: ChildNode) async throws -> Instant {
    for _ in 0..<5 {
      let start = MonotonicClock.now()
      node.signal(SIGSTOP)
      try await Task.sleep(for: scale.shortStop)
      node.signal(SIGCONT)
      let length = MonotonicClock.now().since(start)
      if Duration(length) <= scale.shortStop + scale.interval { return start }
      report("a stop of \(length.wholeMilliseconds) ms: this machine is too busy for a brief one")
      try await Task.sleep(for: scale.interval * 30)
    }
    Issue.record("no stop was a brief one")
    throw TimeIsUp()
  }

  private func milliseconds(_ start: Instant, _ line: ChildNode.Line) -> String {
    "\(line.time.since(start).wholeMilliseconds) ms"
  }
}

/// Tests processes that are killed without leaving.
@Suite(.serialized, .amongFew, .timeLimit(.minutes(2))) struct KillTests {
  private let interval = Duration.milliseconds(100)

  @Test func `A killed process is declared down`() async throws {
    let nodes = try await makeChildren(3, interval: interval)
    let kill = MonotonicClock.now()
    nodes[2].signal(SIGKILL)
    for node in nodes[..<2] {
      try await eventually("\(node.name) says down") {
        node.first("event down c#", after: kill) != nil
      }
      #expect(node.story(of: "c") == ["joined", "down"])
    }
  }

  @Test(arguments: [true, false], [true, false])
  func `A process that is killed and started again is replaced once`(
    isDownFirst: Bool,
    hasSameAddress: Bool
  ) async throws {
    // With a dedicated address, no other test gets the port while it is free.
    let bind = "127.0.0.8:0"
    // With fast detection, a process is always declared down before it can restart.
    let options = isDownFirst ? [] : ["slow-detection"]
    let nodes = try await makeChildren(3, bind: bind, interval: interval, options: options)
    let killed = MonotonicClock.now()
    nodes[2].end()
    if isDownFirst {
      for node in nodes[..<2] {
        try await eventually("\(node.name) says down") {
          node.first("event down c#", after: killed) != nil
        }
      }
    }
    let address = hasSameAddress ? try await nodes[2].address() : bind
    let next = try ChildNode("c", bind: address, interval: interval)
    try await next.ask("join \(try await nodes[0].address())", answer: "joined a")
    for node in nodes[..<2] {
      try await eventually("\(node.name) knows the new life") {
        node.first("event replaced c#", after: killed) != nil
      }
    }
    try await Task.sleep(for: interval * 20)
    for node in nodes[..<2] {
      let expected: [Substring] =
        isDownFirst
        ? ["joined", "down", "replaced"]
        : ["joined", "replaced"]
      #expect(node.story(of: "c") == expected, "\(transcripts(nodes))")
      #expect(try await node.ask("members", answer: "members").words.count == 4)
    }
  }
}
