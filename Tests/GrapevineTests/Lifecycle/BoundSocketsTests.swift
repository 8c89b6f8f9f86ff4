import TestSupport
import Glibc
import Grapevine
import TestNodes
import Testing

/// Tests nodes that run on sockets that the caller or systemd has already bound.
@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct BoundSocketsTests {
  /// Returns the inode, which identifies a socket even after its descriptor number is reused.
  private func node(_ raw: Int32) -> UInt64 {
    var status = stat()
    return fstat(raw, &status) == 0 ? UInt64(status.st_ino) : 0
  }

  @Test(arguments: [false, true])
  func `a node runs on the pre-bound sockets that it is given`(isListening: Bool) async throws {
    let (datagrams, listener) = try bindSocketPair()
    if isListening { try #require(listen(listener, 5) == 0) }
    let sockets = BoundSockets(datagrams: datagrams, listener: listener)
    let node = try makeNode("given") {
      $0.sockets = sockets
      // This machine doesn't have that address.
      $0.bind = "192.0.2.1:7000"
    }
    #expect(fcntl(datagrams, F_GETFD) == FD_CLOEXEC)
    #expect(fcntl(listener, F_GETFL) & O_NONBLOCK != 0)
    let other = try makeNode("other")
    try await other.join([node.address.description])
    try node.set("key", "value")
    try await eventually("the value came") { other.text(of: "key", member: "given") == "value" }
    #expect(try await other.reachability(of: "given", timeout: testTimeout).isFull)
    let again = #expect(throws: NodeError.self) { try makeNode { $0.sockets = sockets } }
    #expect(again?.code == .invalidConfiguration && again?.value == "\(sockets)")
  }

  @Test func `an invalid configuration leaves its sockets open`() throws {
    let (datagrams, listener) = try bindSocketPair()
    let sockets = BoundSockets(datagrams: datagrams, listener: listener)
    let nodes = [node(datagrams), node(listener)]
    let error = #expect(throws: NodeError.self) {
      try makeNode {
        $0.sockets = sockets
        $0.seedInterval = .zero
      }
    }
    #expect(error?.code == .invalidConfiguration)
    #expect([node(datagrams), node(listener)] == nodes)
    try makeNode { $0.sockets = sockets }.close()
  }

  @Test func `unusable sockets are named in the error and closed`() throws {
    func fails(_ sockets: BoundSockets, _ reason: String) {
      let error = #expect(throws: NodeError.self) { try makeNode { $0.sockets = sockets } }
      #expect(error?.value == "\(sockets)")
      #expect(error?.reason.contains(reason) == true, "\(String(describing: error))")
    }
    let unbound = try bindSocket(SOCK_DGRAM, port: nil).raw
    let good = try bindSocketPair()
    let stray = try bindSocket(SOCK_STREAM, port: 0).raw
    let numbers = [unbound, good.listener, good.datagrams, stray]
    let nodes = numbers.map(node)
    func isOpen(_ raw: Int32) -> Bool {
      numbers.firstIndex(of: raw).map { nodes[$0] == node(raw) } ?? false
    }
    #expect(numbers.allSatisfy(isOpen))
    fails(BoundSockets(datagrams: unbound, listener: good.listener), "use descriptor \(unbound)")
    #expect(!isOpen(unbound) && !isOpen(good.listener) && isOpen(good.datagrams))
    fails(BoundSockets(datagrams: good.datagrams, listener: stray), "one address and port")
    #expect(!isOpen(good.datagrams) && !isOpen(stray))
    let swapped = try bindSocketPair()
    let wrong = BoundSockets(datagrams: swapped.listener, listener: swapped.datagrams)
    fails(wrong, "use descriptor \(swapped.listener): Protocol wrong type for socket")
    // The node doesn't close a socket of the wrong type.
    #expect(node(swapped.datagrams) != 0 && node(swapped.listener) != 0)
    close(swapped.datagrams)
    close(swapped.listener)
    let nothing = BoundSockets(datagrams: -1, listener: -1)
    fails(nothing, "use descriptor -1: Socket operation on non-socket")
    // No node has them now, but they can't be used again.
    fails(nothing, "these sockets were given to a node before")
  }

  @Test func `a TCP socket alone is enough for a TCP-only node`() async throws {
    let (datagrams, listener) = try bindSocketPair()
    let identity = node(datagrams)
    let alone = BoundSockets(listener: listener)
    let error = #expect(throws: NodeError.self) { try makeNode { $0.sockets = alone } }
    #expect(error?.code == .invalidConfiguration && error?.value == "descriptor \(listener)")
    // If both sockets are given, the node closes the unused UDP socket.
    let both = try makeNode("both") {
      $0.sockets = BoundSockets(datagrams: datagrams, listener: listener)
      $0.transport = .streams
      $0.tunnelLimits.preambleTimeout = testTimeout
    }
    #expect(node(datagrams) != identity)
    let (spare, other) = try bindSocketPair()
    close(spare)
    let single = try makeNode("single") {
      $0.sockets = BoundSockets(listener: other)
      $0.transport = .streams
      $0.tunnelLimits.preambleTimeout = testTimeout
    }
    try await single.join([both.address.description])
    try both.set("key", "value")
    try await eventually("the value came") { single.text(of: "key", member: "both") == "value" }
  }

  /// Wraps sockets as systemd would pass them; the TCP sockets must already be listening.
  private func passed(_ sockets: (raw: Int32, name: String)...) -> [PassedSocket] {
    sockets.map { PassedSocket(descriptor: $0.raw, name: $0.name) }
  }

  @Test func `the only UDP and TCP pair that shares a port is chosen`() throws {
    let own = try bindSocketPair()
    let other = try bindSocket(SOCK_STREAM, port: 0).raw
    defer { for raw in [own.datagrams, own.listener, other] { close(raw) } }
    for raw in [own.listener, other] { try #require(listen(raw, 5) == 0) }
    let all = passed((other, "x.socket"), (own.listener, "x.socket"), (own.datagrams, "x.socket"))
    let found = try BoundSockets.choose(among: all, named: nil)
    #expect(found.datagrams == own.datagrams && found.listener == own.listener)
    let alone = try BoundSockets.choose(among: Array(all[1...1]), named: nil)
    #expect(alone.datagrams == nil && alone.listener == own.listener)
    // Child processes don't inherit the sockets that weren't chosen either.
    #expect(fcntl(other, F_GETFD) == FD_CLOEXEC)
    #expect(try BoundSockets.fromSystemd() == nil)
    #expect(try BoundSockets.fromSystemd(named: "any") == nil)
  }

  @Test func `a lone listener is chosen only if it is the only socket or is named grapevine`()
    throws
  {
    let listener = try bindSocket(SOCK_STREAM, port: 0).raw
    let local = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue), 0)
    defer { for raw in [listener, local] { close(raw) } }
    try #require(listen(listener, 5) == 0)
    // The same applies to a socket without a unit name.
    let alone = try BoundSockets.choose(among: passed((listener, "unknown")), named: nil)
    #expect(alone.datagrams == nil && alone.listener == listener)
    let both = passed((local, "x.socket"), (listener, "x.socket"))
    #expect(throws: NodeError.self) { try BoundSockets.choose(among: both, named: nil) }
    let named = passed((local, "x.socket"), (listener, "grapevine"))
    #expect(try BoundSockets.choose(among: named, named: nil).listener == listener)
  }

  /// An example is a web server that accepts HTTP over both TCP and UDP.
  @Test func `sockets named for another service are chosen only on request`() throws {
    let web = try bindSocketPair()
    defer { for raw in [web.datagrams, web.listener] { close(raw) } }
    try #require(listen(web.listener, 5) == 0)
    let all = passed((web.datagrams, "web"), (web.listener, "web"))
    for sockets in [all, Array(all[1...])] {
      let error = #expect(throws: NodeError.self) {
        try BoundSockets.choose(among: sockets, named: nil)
      }
      #expect(error?.code == .invalidConfiguration)
    }
    #expect(try BoundSockets.choose(among: all, named: "web").listener == web.listener)
  }

  @Test func `a listener on a different port than the UDP socket is never chosen`() throws {
    let datagrams = try bindSocket(SOCK_DGRAM, port: 0)
    let other = try bindSocket(SOCK_STREAM, port: 0)
    let local = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue), 0)
    defer { for raw in [datagrams.raw, other.raw, local] { close(raw) } }
    try #require(listen(other.raw, 5) == 0)
    let all = passed((local, "x"), (datagrams.raw, "y.socket"), (other.raw, "web"))
    let error = #expect(throws: NodeError.self) { try BoundSockets.choose(among: all, named: nil) }
    #expect(error?.code == .invalidConfiguration)
    #expect(
      error?.value == "\(local) “x” (neither UDP nor a TCP listener), "
        + "\(datagrams.raw) “y.socket” (UDP 127.0.0.1:\(datagrams.port)), "
        + "\(other.raw) “web” (TCP 127.0.0.1:\(other.port))"
    )
    #expect(error?.reason.contains("`FileDescriptorName=grapevine`") == true)
  }

  @Test func `the descriptor name selects one of several socket pairs`() throws {
    let pairs = [try bindSocketPair(), try bindSocketPair()]
    defer { for pair in pairs { _ = (close(pair.datagrams), close(pair.listener)) } }
    for pair in pairs { try #require(listen(pair.listener, 5) == 0) }
    func choose(_ first: String, _ second: String, named name: String? = nil) throws -> Int32 {
      let all = zip(pairs, [first, second]).flatMap { pair, name in
        passed((pair.listener, name), (pair.datagrams, name))
      }
      return try BoundSockets.choose(among: all, named: name).listener
    }
    #expect(try choose("web", "grapevine") == pairs[1].listener)
    #expect(try choose("one", "two", named: "one") == pairs[0].listener)
    for (first, second, name) in [("one", "two", nil), ("one", "one", "one"), ("a", "b", "c")] {
      let error = #expect(throws: NodeError.self) { _ = try choose(first, second, named: name) }
      #expect(error?.reason.contains("FileDescriptorName=\(name ?? "grapevine")`") == true)
    }
  }
}
