import TestSupport
import Grapevine
import GrapevineTransport
import Testing

@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct DrainPeriodTests {
  @Test func `A node that announces its leave is shown as leaving and keeps working`() async throws
  {
    let nodes = try await makeCluster("a", "b", "c")
    #expect(nodes.allSatisfy { $0.member(named: "c")?.isLeaving == false })
    let recorder = Recorder()
    nodes[0].watch(recorder)
    try nodes[2].announceLeaving()
    try nodes[2].announceLeaving()
    #expect(nodes[2].localMember.isLeaving)
    try await eventually("the others see it") {
      nodes.allSatisfy { $0.member(named: "c")?.isLeaving == true }
    }
    try nodes[2].set("key", "handed over")
    try await eventually("writes arrive") {
      nodes.allSatisfy { $0.text(of: "key", member: "c") == "handed over" }
    }
    for node in nodes {
      let member = try #require(node.member(named: "c"))
      #expect(member.isLive && !member.hasLeft && member.expiry == nil)
      // The announcement doesn't appear among the user's entries.
      #expect(member.entries.map(\.key) == ["key"])
      #expect(node.liveMemberCount == 3)
    }
    let id = nodes[2].id
    try await eventually("the watcher is told") { recorder.events.count == 2 }
    #expect(recorder.events.first == .leaving(id))
    #expect(recorder.events.last?.description == "\(id) set key=handed over@2")
  }

  @Test func `Writes succeed during the drain period and fail after it`() async throws {
    let nodes = try await makeCluster("a", "b")
    let leaving = Task { try await nodes[1].leave(drain: endless) }
    try await eventually("a sees it") { nodes[0].member(named: "b")?.isLeaving == true }
    #expect(nodes[0].member(named: "b")?.hasLeft == false)
    try nodes[1].set("key", "value")
    try await eventually("the write arrives") { nodes[0].text(of: "key", member: "b") == "value" }
    // This call ends the drain period.
    try await nodes[1].leave()
    let report = try await leaving.value
    #expect(report.acknowledged == [nodes[0].id])
    try await eventually("a knows") { nodes[0].member(named: "b")?.hasLeft == true }
    #expect(nodes[0].member(named: "b")?.isLeaving == false)
    let error = #expect(throws: NodeError.self) { try nodes[1].set("key", "other") }
    #expect(error?.code == .left)
    let announcement = #expect(throws: NodeError.self) { try nodes[1].announceLeaving() }
    #expect(announcement?.code == .left)
  }

  @Test func `Leaving waits for the whole drain period`() async throws {
    let nodes = try await makeCluster("a", "b")
    let start = ContinuousClock.now
    try await nodes[1].leave(drain: .milliseconds(200))
    #expect(start.duration(to: .now) >= .milliseconds(200))
  }

  @Test func `A node without peers skips the drain period`() async throws {
    let node = try makeNode()
    #expect(try await node.leave(drain: endless) == LeaveReport(asked: [], acknowledged: []))
    #expect(node.localMember.hasLeft)
  }

  @Test func `A node whose drain period is cancelled has not left`() async throws {
    let nodes = try await makeCluster("a", "b")
    let leaving = Task { try await nodes[1].leave(drain: endless) }
    try await eventually("a sees it") { nodes[0].member(named: "b")?.isLeaving == true }
    leaving.cancel()
    let error = await #expect(throws: NodeError.self) { try await leaving.value }
    #expect(error?.code == .cancelled)
    #expect(!nodes[1].localMember.hasLeft)
    #expect(nodes[1].localMember.isLeaving)
    try nodes[1].set("key", "value")
    #expect(try await nodes[1].leave().acknowledged == [nodes[0].id])
  }

  @Test func `A leave without a drain period ends the drain period of earlier calls`() async throws
  {
    let nodes = try await makeCluster("a", "b")
    let waiting = (0..<2).map { _ in Task { try await nodes[1].leave(drain: endless) } }
    try await eventually("a sees it") { nodes[0].member(named: "b")?.isLeaving == true }
    let report = try await nodes[1].leave()
    #expect(report.acknowledged == [nodes[0].id])
    for task in waiting { #expect(try await task.value == report) }
  }

  @Test func `Closing the node ends the drain period with an error`() async throws {
    let nodes = try await makeCluster("a", "b")
    let leaving = Task { try await nodes[1].leave(drain: endless) }
    try await eventually("a sees it") { nodes[0].member(named: "b")?.isLeaving == true }
    nodes[1].close()
    let error = await #expect(throws: NodeError.self) { try await leaving.value }
    #expect(error?.code == .closed)
    let announcement = #expect(throws: NodeError.self) { try nodes[1].announceLeaving() }
    #expect(announcement?.code == .closed)
  }
}
