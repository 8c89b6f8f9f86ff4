import TestSupport
import Grapevine
import GrapevineCore
import GrapevineTransport
import Testing

@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct SeedTests {
  @Test func `A node contacts its seeds at startup`() async throws {
    let a = try makeNode("a")
    let address = a.address.description
    let b = try makeNode("b") { $0.seeds = { ["not an address", address] } }
    try await eventually("they find each other") {
      a.liveMemberCount == 2 && b.liveMemberCount == 2
    }
  }

  @Test func `A node uses both its static seeds and those from the seed closure`() async throws {
    let nodes = try ["a", "b"].map { try makeNode($0) }
    let addresses = nodes.map(\.address.description)
    let c = try makeNode("c") { $0.seedAddresses = [addresses[0]] }
    try await eventually("it finds the listed one") { c.liveMemberCount == 2 }
    // The two seeds don't know each other yet.
    let d = try makeNode("d") {
      $0.seedAddresses = [addresses[0]]
      $0.seeds = { [addresses[1]] }
    }
    try await eventually("it finds both") { d.liveMemberCount == 4 }
  }

  @Test func `Static seeds are kept when the seed closure's result changes`() async throws {
    let (listed, left, next) = (FakePeer(.silent), FakePeer(.silent), FakePeer(.silent))
    let addresses = Locked([left.address])
    let node = try makeNode {
      $0.seedAddresses = [listed.address]
      $0.seeds = { addresses.withLock { $0 } }
      $0.seedInterval = .milliseconds(50)
      $0.gossip.streamTimeout = .milliseconds(100)
    }
    func seeds() -> Set<String> {
      Set(node.runtime.inspectEngine { engine, _ in engine.seedEndpoints.map(\.description) })
    }
    try await eventually("it knows both") { seeds() == [listed.address, left.address] }
    addresses.withLock { $0 = [next.address] }
    try await eventually("one is forgotten") { seeds() == [listed.address, next.address] }
  }

  @Test func `A node that loses its last peer forgets why its seeds failed before`() async throws {
    let gone = try makeNode("gone")
    let address = gone.address.description
    gone.close()
    let node = try makeNode {
      $0.seedAddresses = [address]
      // No second round follows while the test runs.
      $0.gossip.interval = .seconds(60)
      $0.seedInterval = endless
    }
    try await eventually("the seed has failed") { !node.seedFailures.isEmpty }
    let peer = try makeNode()
    try await peer.join([node.address.description])
    try await eventually("they know each other") { node.liveMemberCount == 2 }
    _ = try await peer.leave()
    try await eventually("the failure is forgotten") { node.seedFailures.isEmpty }
  }

  @Test func `A seed with a different label is logged as a warning only once`() async throws {
    let other = try makeNode("other") { $0.gossip.label = "other" }
    let address = other.address.description
    let sink = RecordingSink()
    _ = try makeNode("node") {
      $0.seedAddresses = [address]
      $0.seedInterval = .milliseconds(20)
      $0.logSink = sink
    }
    try await eventually("it is tried again") { sink.records("could not join").count >= 3 }
    let records = sink.records("could not join")
    #expect(records.first?.level == .warning && records.first?.fields.first?.value == address)
    #expect(records.dropFirst().allSatisfy { $0.level == .debug })
  }

  @Test func `A faulty seed is a problem until it resolves or is dropped`() async throws {
    let (server, peer) = (NameServer(), try makeNode("peer"))
    let address = peer.address.description
    let addresses = Locked([address, "late.test", "typo.test", "not an address"])
    let loop = try server.makeLoop()
    let node = try makeNode("node") {
      $0.loop = loop
      $0.seeds = { addresses.withLock { $0 } }
      $0.seedInterval = .milliseconds(50)
    }
    func faulty() -> Set<String> { Set(node.problems.filter { $0.kind == .seed }.map(\.subject)) }
    try await eventually("all are listed") {
      faulty() == ["late.test", "typo.test", "not an address"]
    }
    server.set("late.test", peer)
    try await eventually("one resolves") { faulty() == ["typo.test", "not an address"] }
    addresses.withLock { $0 = [address] }
    try await eventually("the others are dropped") { faulty().isEmpty }
  }

  @Test func `A node without peers keeps calling its seed closure`() async throws {
    let addresses = Locked<[String]>([])
    let askedCount = Locked(0)
    let b = try makeNode("b") {
      $0.seeds = {
        askedCount.withLock { $0 += 1 }
        return addresses.withLock { $0 }
      }
    }
    try await eventually("it was asked three times") { askedCount.withLock { $0 } >= 3 }
    let a = try makeNode("a")
    addresses.withLock { $0 = [a.address.description] }
    try await eventually("they find each other") { b.liveMemberCount == 2 }
  }

  @Test func `A node that loses its last peer soon retries its seeds`() async throws {
    let addresses = Locked<[String]>([])
    let a = try makeNode("a")
    let first = try makeNode("first")
    addresses.withLock { $0 = [first.address.description] }
    let node = try makeNode("node") {
      $0.seeds = { addresses.withLock { $0 } }
      // With this interval, only losing the peer can start a round during the test.
      $0.seedInterval = endless
    }
    try await eventually("it found the first") { node.liveMemberCount == 2 }
    addresses.withLock { $0 = [a.address.description] }
    try await first.leave()
    first.close()
    try await eventually("it finds the other") { node.member(named: "a")?.isLive == true }
  }

  @Test func `An address that the seeds no longer list is dropped unless it was passed to join`()
    async throws
  {
    // These peers accept connections but never read from them.
    let (left, given, stays) = (FakePeer(.silent), FakePeer(.silent), FakePeer(.silent))
    let addresses = Locked([left.address, given.address, stays.address])
    let askedInVain = Locked(0)
    let node = try makeNode {
      $0.seeds = {
        let told = addresses.withLock { $0 }
        if told.isEmpty { askedInVain.withLock { $0 += 1 } }
        return told
      }
      $0.seedInterval = .milliseconds(50)
      $0.gossip.streamTimeout = .milliseconds(100)
    }
    _ = try? await node.join([given.address])
    func seeds() -> Set<String> {
      Set(node.runtime.inspectEngine { engine, _ in engine.seedEndpoints.map(\.description) })
    }
    try await eventually("it knows all") { seeds().count == 3 }
    addresses.withLock { $0 = [] }
    // By the second call, the first empty result has been processed.
    try await eventually("they are asked in vain") { askedInVain.withLock { $0 } >= 2 }
    #expect(seeds().count == 3)
    addresses.withLock { $0 = [stays.address] }
    try await eventually("one is forgotten") { seeds() == [given.address, stays.address] }
  }

  @Test(arguments: [true, false])
  func `An address that a host name no longer resolves to is dropped despite failing seeds`(
    hasOtherName: Bool
  ) async throws {
    let names = NameServer()
    let loop = try names.makeLoop()
    // This name never resolves; without it, the seed closure always returns an empty list.
    let told = hasOtherName ? ["nowhere.test"] : []
    let node = try makeNode {
      $0.loop = loop
      $0.seeds = { told }
      $0.seedInterval = .milliseconds(50)
      $0.gossip.streamTimeout = .milliseconds(100)
    }
    let (left, stays) = (FakePeer(.silent), FakePeer(.silent))
    func seeds() -> Set<String> {
      Set(node.runtime.inspectEngine { engine, _ in engine.seedEndpoints.map(\.description) })
    }
    names.set("cluster.test", [left.address, stays.address].compactMap { Endpoint($0) })
    _ = try? await node.join(["cluster.test:7000"])
    #expect(seeds() == [left.address, stays.address])
    names.set("cluster.test", [stays.address].compactMap { Endpoint($0) })
    try await eventually("one is forgotten") { seeds() == [stays.address] }
    names.set("cluster.test", [])
    let count = names.questionCount("cluster.test")
    try await eventually("it is asked in vain") { names.questionCount("cluster.test") > count + 1 }
    #expect(seeds() == [stays.address])
  }

  @Test func `An address that led to the node itself is tried again`() async throws {
    let addresses = Locked<[String]>([])
    let node = try makeNode {
      $0.bind = ":0"
      $0.advertise = "127.0.0.1"
      $0.seeds = { addresses.withLock { $0 } }
      $0.seedInterval = .milliseconds(50)
    }
    // Behind a shared address such as this one, another node may answer next time.
    addresses.withLock { $0 = ["127.0.0.2:\(node.address.port)"] }
    try await eventually("it reaches itself, again and again") { node.metrics.streamsOut >= 3 }
    #expect(node.memberCount == 1)
  }

  @Test func `A seed address is contacted without waiting for a slow DNS lookup`() async throws {
    let gate = Gate()
    defer { gate.open() }
    let isAnswered = Locked(false)
    let resolver = Resolver { _, _ in
      gate.pass()
      isAnswered.withLock { $0 = true }
      return .success([])
    }
    let a = try makeNode("a")
    let seeds = [a.address.description, "slow.test:7000"]
    let loop = try Node.Loop(resolver: resolver)
    let b = try makeNode("b") {
      $0.loop = loop
      $0.seeds = { seeds }
    }
    try await eventually("they find each other") { b.liveMemberCount == 2 }
    try await eventually("the name is asked for") { gate.hasVisitor }
    #expect(!isAnswered.withLock { $0 })
  }

  @Test func `A blocking seed closure doesn't delay gossip`() async throws {
    let gate = Gate()
    let a = try makeNode("a") {
      $0.seeds = {
        gate.pass()
        return []
      }
    }
    try await eventually("the seeds are asked") { gate.hasVisitor }
    let b = try makeNode("b")
    try await b.join([a.address.description])
    try b.set("key", "value")
    try await eventually("gossip goes on") { a.text(of: "key", member: "b") == "value" }
    a.close()
    gate.open()
  }

  @Test func `The seed closure isn't called after close`() async throws {
    let askedCount = Locked(0)
    let node = try makeNode {
      $0.seeds = {
        askedCount.withLock { $0 += 1 }
        return []
      }
      $0.seedInterval = .milliseconds(10)
    }
    try await eventually("it was asked") { askedCount.withLock { $0 } >= 1 }
    node.close()
    // One call may be in flight.
    let count = askedCount.withLock { $0 }
    try await Task.sleep(for: .milliseconds(100))
    #expect(askedCount.withLock { $0 } <= count + 1)
  }
}
