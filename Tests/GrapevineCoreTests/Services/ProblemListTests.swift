import GrapevineCore
import Testing

struct ProblemListTests {
  /// Records a problem at these seconds, and returns those at which it is logged and listed.
  private func run(_ course: ProblemList.Course, at seconds: [Int]) -> (
    logged: [Int], listed: [Int]
  ) {
    var (list, logged, listed): (ProblemList, [Int], [Int]) = (ProblemList(), [], [])
    for second in 0..<100 {
      let now = Instant.zero + .seconds(second)
      _ = list.takeEnded(now: now)
      if seconds.contains(second),
        list.record(Problem(.loss, cause: ""), as: .init(.loss), course, now: now)
      {
        logged.append(second)
      }
      if !list.problems(at: now).isEmpty { listed.append(second) }
    }
    return (logged, listed)
  }

  @Test func `a problem begins, is logged and ends as its course says`() {
    #expect(run(.recurring, at: [0, 20, 45, 60]) == ([0, 60], Array(0..<90)))
    #expect(run(.repeated, at: [0, 40, 50]) == ([0], Array(50..<80)))
    #expect(run(.settled, at: Array(0..<100)) == ([10], Array(10..<100)))
    #expect(run(.stuck, at: [5, 6]) == ([5], Array(5..<100)))
    #expect(run(.lasting, at: [5, 6]) == ([5, 6], Array(5..<100)))
  }

  @Test func `packets keep a refusal listed only while the host also tries to join`() {
    var (list, listed): (ProblemList, [Int]) = (ProblemList(), [])
    for second in 0..<200 {
      let (now, course) = (Instant.zero + .seconds(second), ProblemList.Course.prolonging)
      _ = list.takeEnded(now: now)
      let problem = Problem(.label, cause: "")
      _ = list.record(problem, as: .init(.label), second == 70 ? .repeated : course, now: now)
      if !list.problems(at: now).isEmpty { listed.append(second) }
    }
    #expect(listed == Array(71..<134))
  }

  @Test func `made-up senders push out no other problem, and leave nothing behind`() {
    var list = ProblemList()
    for kind: Problem.Kind in [.refused, .handler] {
      for name in (0..<300).map(\.description) {
        _ = list.record(
          Problem(kind, name, cause: ""),
          as: .init(kind, name),
          .recurring,
          now: .zero
        )
      }
    }
    let ended = list.takeEnded(now: .zero + .seconds(60))
    #expect(ended.count == ProblemList.refusalLimit + ProblemList.kindLimit && list.isEmpty)
  }

  @Test func `a report has the documented bytes, and a damaged one never traps`() throws {
    var report = MemberReport()
    (report.release, report.intervalMilliseconds, report.wasPaused) = ("1", 5, true)
    report.paths = [.init(to: MemberKey(rawValue: 9))]
    report.problems = [Problem(.init(rawValue: "a"), "b", cause: "c", cure: "d")]
    let bytes = report.bytes
    #expect(
      bytes == [
        2, 5, 1, 49, 0, 0, 1, 9, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 1, 97, 1, 98, 1, 99, 1, 100, 0,
      ]
    )
    func decoded(_ bytes: [UInt8]) -> MemberReport? { try? MemberReport(bytes.span) }
    #expect(decoded(bytes + [7]) == report)
    for index in bytes.indices {
      #expect(decoded(Array(bytes[..<index])) == nil)
      var damaged = bytes
      damaged.insert(contentsOf: Array(repeating: 255, count: 9) + [1], at: index)
      #expect(decoded(damaged) != report)
    }
  }
}
