import TestSupport
import Glibc
import Grapevine
import GrapevineTransport
import Testing

/// Tests wall-clock steps, and machines whose uptimes differ by years.
///
/// Each process has its own wall clock: the C library's clock functions are replaced in it, while
/// Grapevine itself is unchanged.
@Suite(.inTurn, .serialized, .timeLimit(.minutes(3))) struct ClockTests {
  private let interval = Duration.milliseconds(Environment.isFull ? 500 : 100)
  private static let year = 365 * 86_400 * 1_000

  @Test func `Wall-clock steps don't affect a running node`() async throws {
    let nodes = try await makeChildren(3, interval: interval)
    let start = MonotonicClock.now()
    try await nodes[0].ask("lease key 3000", answer: "version")
    for step in [Self.year, -2 * Self.year, 100 * Self.year, -90 * Self.year] {
      for node in nodes[..<2] {
        let before = WallClock.millisecondsSince1970()
        let wall = try await node.ask("step-wall \(step)", answer: "wall").words[1]
        let distance = Int(wall).map { $0 - Int(before) } ?? 0
        #expect(abs(distance) > Self.year / 2, "its clock was not set")
      }
      try await Task.sleep(for: interval * 5)
      let isEarly = MonotonicClock.now().since(start) < .milliseconds(2_900)
      let value = try await nodes[2].ask("size a key", answer: "size").text
      if isEarly { #expect(value == "size 6") }
    }
    try await eventually("the lease ends by time that really passed") {
      nodes[2].first("event deleted a#", after: start) != nil
    }
    let end = try #require(nodes[2].first("event deleted a#", after: start))
    #expect(end.time.since(start) >= .seconds(3))
    try await agree(nodes)
    for node in nodes {
      // A busy machine may pause a process briefly, but never for as long as a clock step.
      let pauses = node.lines.compactMap { $0.text.split(separator: "duration=").dropFirst().first }
      let seconds = pauses.compactMap { $0.split(separator: " ").first.flatMap { Double($0) } }
      #expect(seconds.allSatisfy { $0 < 60 } && seconds.count == pauses.count, "\(pauses)")
      #expect(node.first("event down", after: start) == nil, "\(transcripts(nodes))")
    }
  }

  /// A generation is the start time, so clock steps produce generations that are out of order.
  @Test func `Each new instance replaces the previous one regardless of the wall clock`()
    async throws
  {
    var nodes = try await makeChildren(3, interval: interval)
    let first = try await nodes[0].address()
    let clocks = [-20 * Self.year, 100 * Self.year, 0, -1_000]
    for clock in clocks {
      nodes[2].end()
      nodes[2] = try ChildNode("c", interval: interval, options: ["wall=\(clock)"])
      try await nodes[2].ask("join \(first)", answer: "joined a")
      try await agree(nodes)
    }
    for node in nodes[..<2] {
      let replacements = node.lines.filter { $0.text.hasPrefix("event replaced c#") }
      let lives = replacements.compactMap { line in
        line.words.last.flatMap { UInt64($0.dropFirst(2)) }
      }
      #expect(lives.count == clocks.count && lives == Array(Set(lives)).sorted())
      let story = node.story(of: "c").filter { $0 != "down" }
      #expect(story == ["joined"] + clocks.map { _ in "replaced" }, "\(transcripts(nodes))")
    }
  }

  /// Checks that machines never compare their monotonic clocks.
  ///
  /// One machine has run for ten years. Another has just booted, so its uptime is shorter than the
  /// age of the down status that it receives.
  @Test func `Machines whose uptimes differ by years agree on when a member expires`() async throws
  {
    let expiry = Duration.seconds(8)
    let old = Duration.seconds(10 * 365 * 86_400)
    let a = try start("a", uptimeOffset: old, expiry: expiry)
    let b = try start("b", uptimeOffset: .zero, expiry: expiry)
    let c = try start("c", uptimeOffset: .zero, expiry: expiry)
    try await gather([a, b, c], interval: interval)
    c.end()
    let down = try await b.event("down c#", after: .zero)
    try await Task.sleep(for: .seconds(2))
    let young = Duration.seconds(1) - .nanoseconds(MonotonicClock.now().nanoseconds)
    let d = try start("d", uptimeOffset: young, expiry: expiry)
    try await d.ask("join \(try await a.address())", answer: "joined a")
    for node in [a, b, d] {
      let expired = try await node.event("expired c#", after: .zero)
      let age = expired.time.since(down.time).wholeMilliseconds
      report("\(node.name): forgotten \(age) ms after the verdict")
      #expect((7_500...12_000).contains(age), "\(transcripts([a, b, d]))")
    }
    try await agree([a, b, d])
  }

  /// Starts a node in a process whose uptime is shifted by `uptimeOffset`.
  private func start(
    _ name: String,
    uptimeOffset: Duration,
    expiry: Duration
  ) throws -> ChildNode {
    let seconds = uptimeOffset.components.seconds
    let users = getuid() == 0 ? [] : ["--user", "--map-root-user"]
    return try ChildNode(
      name,
      interval: interval,
      expiry: expiry,
      launcher: ["unshare"] + users + [
        "--time", "--boottime", "\(seconds)", "--monotonic", "\(seconds)", "--fork",
        "--kill-child",
      ],
      uptimeOffset: .seconds(seconds)
    )
  }
}
