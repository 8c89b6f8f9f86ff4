import TestNodes
import TestSupport
import Grapevine
import GrapevineTransport
import Testing

@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct PeerObserverTests {
  @Test func `Observers are called in order for each peer change until they unsubscribe`()
    async throws
  {
    let nodes = try await makeCluster("a", "b", adjust: stopTimers)
    let calls = Locked<[String]>([])
    nodes[0].observePeers { peers in
      calls.withLock { $0.append("first \(peers.map(\.state))") }
      return true
    }
    nodes[0].observePeers { _ in
      calls.withLock { $0.append("once") }
      return false
    }
    let token = nodes[0].observePeers { _ in
      calls.withLock { $0.append("last") }
      return true
    }
    try await nodes[1].changeShardState(to: .participant, timeout: testTimeout)
    try await eventually("all were called") { calls.withLock { $0.count } == 3 }
    // Setting a key doesn't change the peer list.
    try nodes[1].set("key", "value")
    try await nodes[1].waitForReplication(timeout: testTimeout)
    try await nodes[0].changeShardState(to: .participant, timeout: testTimeout)
    try await eventually("two were called") { calls.withLock { $0.count } == 5 }
    token.cancel()
    token.cancel()
    try await nodes[1].changeShardState(to: .terminating, timeout: testTimeout)
    try await eventually("one was called") { calls.withLock { $0.count } == 6 }
    #expect(
      calls.withLock { $0 } == [
        "first [viewer, participant]", "once", "last", "first [participant, participant]", "last",
        "first [participant, terminating]",
      ]
    )
  }

  @Test func `A slow observer gets the latest list and not those in between`() async throws {
    let nodes = try await makeCluster("a", "b", adjust: stopTimers)
    let gate = Locked(false)
    let lists = Locked<[[PeerState]]>([])
    nodes[0].observePeers { peers in
      lists.withLock { $0.append(peers.map(\.state)) }
      gate.wait { $0 ? () : nil }
      return true
    }
    try await nodes[1].changeShardState(to: .participant, timeout: testTimeout)
    try await eventually("it is held up") { lists.withLock { $0.count } == 1 }
    try await nodes[0].changeShardState(to: .participant, timeout: testTimeout)
    try await nodes[1].changeShardState(to: .terminating, timeout: testTimeout)
    gate.withLockNotifying { $0 = true }
    try await eventually("it goes on") { lists.withLock { $0.count } == 2 }
    #expect(
      lists.withLock { $0 } == [[.viewer, .participant], [.participant, .terminating]]
    )
  }

  @Test func `An observer may register another, change the state, and close the node`()
    async throws
  {
    let node = try makeNode("node", stopTimers)
    let calls = Locked<[String]>([])
    node.observePeers { [node] peers in
      calls.withLock { $0.append("outer") }
      node.observePeers { _ in
        calls.withLock { $0.append("inner") }
        node.close()
        return true
      }
      Task { try await node.changeShardState(to: .terminating, timeout: testTimeout) }
      return false
    }
    try await node.changeShardState(to: .participant, timeout: testTimeout)
    try await eventually("the inner one closed it") { calls.withLock { $0 } == ["outer", "inner"] }
    let error = await #expect(throws: NodeError.self) {
      try await node.changeShardState(to: .terminating, timeout: testTimeout)
    }
    #expect(error?.code == .closed)
  }

  /// Reads the node's peers when it is deinitialized.
  private final class Farewell: Sendable {
    private let node: Node
    private let seen: Locked<[PeerState]>

    init(_ node: Node, _ seen: Locked<[PeerState]>) {
      self.node = node
      self.seen = seen
    }

    func hear() -> Bool { true }

    deinit {
      let states = node.shardMembers.map(\.state)
      seen.withLock { $0 = states }
    }
  }

  @Test func `An observer that is released on close may call the node from its deinit`() throws {
    let node = try makeNode("node", stopTimers)
    let seen = Locked<[PeerState]>([])
    do {
      let farewell = Farewell(node, seen)
      node.observePeers { _ in farewell.hear() }
    }
    node.close()
    #expect(seen.withLock { $0 } == [.viewer])
  }

  @Test func `Releasing a node doesn't wait for a running observer`() async throws {
    let gate = Gate()
    defer { gate.open() }
    let isTold = Locked(false)
    var node: Node? = try makeMortalNode("node")
    weak let gone = node
    node?.observePeers { _ in
      gate.pass()
      isTold.withLock { $0 = true }
      return true
    }
    try await node?.changeShardState(to: .participant, timeout: testTimeout)
    try await eventually("it is being told") { gate.hasVisitor }
    node = nil
    #expect(gone == nil && !isTold.withLock { $0 })
  }

  @Test func `No observer is called after close, even for a pending change`() async throws {
    for _ in 0..<8 {
      let nodes = try await makeCluster("a", "b", adjust: stopTimers)
      let isClosed = Locked(false)
      let isLate = Locked(false)
      nodes[0].observePeers { _ in
        if isClosed.withLock({ $0 }) { isLate.withLock { $0 = true } }
        return true
      }
      async let change: Void? = try? nodes[1].changeShardState(
        to: .participant,
        timeout: testTimeout
      )
      nodes[0].close()
      isClosed.withLock { $0 = true }
      nodes[1].close()
      _ = await change
      #expect(!isLate.withLock { $0 })
    }
  }

  @Test func `A participant observer gets all peers, but only when the participants change`()
    async throws
  {
    let nodes = try await makeCluster("a", "b", adjust: stopTimers)
    let lists = Locked<[[PeerState]]>([])
    nodes[0].observe(
      ParticipantObserver { peers in
        lists.withLock { $0.append(peers.map(\.state)) }
        return lists.withLock { $0.count } < 2
      }
    )
    let third = try makeNode("c", stopTimers)
    try await third.join([nodes[0].address.description])
    try await nodes[0].waitForSize(3, timeout: testTimeout)
    try await nodes[1].changeShardState(to: .participant, timeout: testTimeout)
    try await eventually("b is passed on") { lists.withLock { $0.count } == 1 }
    try await third.leave()
    try await nodes[1].changeShardState(to: .terminating, timeout: testTimeout)
    try await eventually("b is no participant") { lists.withLock { $0.count } == 2 }
    try await nodes[0].changeShardState(to: .participant, timeout: testTimeout)
    third.close()
    #expect(lists.withLock { $0 }.first == [.viewer, .participant, .viewer])
    #expect(lists.withLock { $0 }.count == 2)
  }

  @Test func `The peer list sequence starts with the current list and ends on close`()
    async throws
  {
    let node = try makeNode("node", stopTimers)
    var lists = node.peerLists.makeAsyncIterator()
    #expect(await lists.next()?.map(\.state) == [.viewer])
    try await node.changeShardState(to: .participant, timeout: testTimeout)
    #expect(await lists.next()?.map(\.state) == [.participant])
    node.close()
    #expect(await lists.next() == nil)
  }

  @Test func `Waits for peers end when the node loses its name`() async throws {
    let nodes = try await makeCluster("a", "b", adjust: stopTimers)
    let twin = try makeNode("b") {
      stopTimers(&$0)
      $0.generation = 1
    }
    let waiting = Task { try await twin.waitForSize(9) }
    let reading = Task { for await _ in twin.peerLists {} }
    await #expect(throws: NodeError.self) {
      try await twin.join([nodes[0].address.description])
    }
    let error = await #expect(throws: NodeError.self) { try await waiting.value }
    #expect(error?.code == .nameTaken)
    await reading.value
  }

  @Test func `Waiting for a cluster size ends on success, timeout or cancellation`() async throws {
    let nodes = try await makeCluster("a", "b", adjust: stopTimers)
    #expect(try await nodes[0].waitForSize(2).map(\.name) == ["a", "b"])
    let waiting = Task { try await nodes[0].waitForSize(3) }
    let third = try makeNode("c", stopTimers)
    defer { third.close() }
    try await third.join([nodes[1].address.description])
    #expect(try await waiting.value.count == 3)
    let late = await #expect(throws: NodeError.self) {
      try await nodes[0].waitForSize(4, timeout: .milliseconds(20))
    }
    #expect(late?.code == .sizeNotReached && late?.value == "4")
    let cancelled = Task { try await nodes[0].waitForSize(4) }
    cancelled.cancel()
    let error = await #expect(throws: NodeError.self) { try await cancelled.value }
    #expect(error?.code == .cancelled)
  }
}
