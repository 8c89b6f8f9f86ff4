import TestSupport
import Grapevine
import GrapevineTransport
import Testing

/// Tests the events that watchers receive when nodes crash or restart.
@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct CrashTests {
  @Test func `The other members declare a crashed node down`() async throws {
    let nodes = try await makeCluster("a", "b", "c")
    let recorders = nodes.map { node in
      let recorder = Recorder()
      node.watch(recorder)
      return recorder
    }
    let id = nodes[2].id
    try await crash(nodes[2], seenBy: nodes[..<2])
    try await eventually("both say so") {
      recorders[..<2].allSatisfy { $0.events == [.down(id)] }
    }
    for node in nodes[..<2] {
      let member = try #require(node.member(named: "c"))
      #expect(member.isDown && !member.isLive && !member.hasLeft)
      #expect(member.expiry != nil)
      #expect(node.liveMemberCount == 2 && node.memberCount == 3)
    }
    #expect(recorders[2].events == [])
  }

  @Test func `In a cluster of two, the survivor declares the crashed node down`() async throws {
    let nodes = try await makeCluster("a", "b")
    let heard = Locked<[MemberID]>([])
    nodes[0].watch(.down) { member in heard.withLock { $0.append(member) } }
    try await crash(nodes[1], seenBy: [nodes[0]])
    let id = nodes[1].id
    try await eventually("it says so") { heard.withLock { $0 } == [id] }
  }

  @Test(.slow) func `A down member keeps its keys until it expires`() async throws {
    let nodes = try await makeCluster("a", "b") { $0.gossip.memberExpiry = .seconds(4) }
    let recorder = Recorder()
    nodes[0].watch(recorder)
    let version = try nodes[1].set("key", "value")
    try await eventually("a has the key") { nodes[0].stateVersion(ofMember: "b") == version }
    nodes[1].close()
    let id = nodes[1].id
    try await eventually("it is down") { nodes[0].member(named: "b")?.isDown == true }
    #expect(nodes[0].text(of: "key", member: "b") == "value")
    try await eventually("it is forgotten") { nodes[0].memberCount == 1 }
    #expect(nodes[0].text(of: "key", member: "b") == nil)
    try await eventually("the watcher is told") { recorder.events.count == 3 }
    #expect(recorder.events.suffix(2) == [.down(id), .expired(id)])
  }

  @Test(arguments: [true, false], [true, false])
  func `A restart under the same name shows as one replacement`(
    isDownFirst: Bool,
    hasSameAddress: Bool
  ) async throws {
    // The port is outside the ephemeral range, so no other test gets it while it is free.
    let host = "127.0.0.\(10 + (isDownFirst ? 1 : 0) + (hasSameAddress ? 2 : 0))"
    // If the restart must come first, no liveness connection may reveal the crash.
    var nodes = try await makeCluster("a", "b") { $0.gossip.fastDetection = isDownFirst }
    nodes.append(try makeNode("c") { $0.bind = "\(host):20110" })
    try await nodes[2].join([nodes[0].address.description])
    try await eventually("all know all") { nodes.allSatisfy { $0.memberCount == 3 } }
    let recorders = nodes[..<2].map { node in
      let recorder = Recorder()
      node.watch(recorder)
      return recorder
    }
    let (old, address) = (nodes[2].id, nodes[2].address.description)
    if isDownFirst {
      try await crash(nodes[2], seenBy: nodes[..<2])
      try await eventually("it is down") {
        nodes[..<2].allSatisfy { $0.member(named: "c")?.isDown == true }
      }
    } else {
      nodes[2].close()
    }
    let next = try bindingAgain {
      try makeNode("c") { $0.bind = hasSameAddress ? address : "\(host):20111" }
    }
    try await next.join([nodes[0].address.description])
    try next.set("life", "second")
    try await eventually("the others know the new life") {
      nodes[..<2].allSatisfy { $0.text(of: "life", member: "c") == "second" }
    }
    let told: [Event] = [
      .replaced(old, by: next.id),
      .keySet(next.id, Entry(key: "life", value: Array("second".utf8), version: 1)),
    ]
    for recorder in recorders {
      try await eventually("the watcher is told") { recorder.events.last == told.last }
      #expect(recorder.events == (isDownFirst ? [.down(old)] : []) + told)
    }
    #expect(nodes[..<2].allSatisfy { $0.memberCount == 3 && $0.liveMemberCount == 3 })
  }

  @Test(.slow) func `A hundred restarts show as a hundred successive instances`()
    async throws
  {
    let a = try makeNode("a")
    let recorder = Recorder()
    a.watch(recorder)
    var lives: [MemberID] = []
    // The port is outside the ephemeral range, so no other test gets it while it is free.
    for count in 1...100 {
      let node = try bindingAgain { try makeNode("b") { $0.bind = "127.0.0.9:20109" } }
      try await node.join([a.address.description])
      try node.set("count", "\(count)")
      try await eventually("life \(count) is known") {
        a.text(of: "count", member: "b") == "\(count)"
      }
      lives.append(node.id)
      node.close()
    }
    #expect(a.memberCount == 2)
    try await eventually("the watcher is told") {
      recorder.events.contains { if case .keySet(lives[99], _) = $0 { true } else { false } }
    }
    let changes = recorder.events.filter { event in
      switch event {
      case .joined, .replaced, .up, .expired: true
      case .leaving, .left, .down, .keySet, .keyDeleted, .nameConflict: false
      }
    }
    let replacements = zip(lives, lives.dropFirst()).map { Event.replaced($0, by: $1) }
    #expect(changes == [.joined(lives[0])] + replacements)
  }
}
