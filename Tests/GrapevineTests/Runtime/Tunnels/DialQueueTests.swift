import Grapevine
import GrapevineCore
import Testing

@Suite struct DialQueueTests {
  private var queue: DialQueue

  init() {
    var limits = TunnelLimits()
    limits.handshakeLimit = 2
    queue = DialQueue(limits: limits)
  }

  @discardableResult
  private mutating func add(_ port: UInt16, size: Int = 1, isRetry: Bool = false) -> Bool {
    let frame = [UInt8](repeating: 0, count: size)
    return queue.add(frame, to: Endpoint(ipv4: 1, port: port), isRetry: isRetry, at: .zero)
  }

  private mutating func dial(atMilliseconds time: Int) -> [UInt16] {
    var ports: [UInt16] = []
    while let request = queue.next(at: .zero + .milliseconds(time)) {
      ports.append(request.endpoint.port)
    }
    return ports
  }

  @Test mutating func `A dial starts when another ends or hangs, and retries come last`() {
    add(9, isRetry: true)
    for port: UInt16 in [1, 2, 3, 1, 4] { add(port) }
    let first = dial(atMilliseconds: 0)
    queue.finish(Endpoint(ipv4: 1, port: 2))
    let later = [100, 499, 500, 600].map { dial(atMilliseconds: $0) }
    #expect([first] + later == [[1, 2], [3], [], [4], [9]])
    #expect(queue.nextTurn == .never)
  }

  @Test mutating func `Slow handshakes lengthen turns and timeouts, but a single one doesn't`() {
    let timeouts = [1, 0, 1, 1, 30, 30].map { seconds in
      _ = queue.recordHandshake(TimeAmount(.seconds(seconds)), at: .zero)
      return Duration(queue.timeout)
    }
    #expect(timeouts == [3, 3, 3, 16, 16, 18].map { .seconds($0) })
    for port: UInt16 in 1...3 { add(port) }
    let turns = [0, 119_999, 120_000].map { dial(atMilliseconds: $0) }
    #expect(turns == [[1, 2], [], [3]])
  }

  @Test mutating func `Hanging dials are a backlog only as far as handshakes explain them`() {
    for _ in 0..<2 { _ = queue.recordHandshake(.milliseconds(250), at: .zero) }
    for port: UInt16 in 1...3 { add(port) }
    _ = dial(atMilliseconds: 0)
    let ofTwo = queue.backlog(at: .zero + .seconds(1))
    _ = dial(atMilliseconds: 1_000)
    let ofThree = [1, 9, 60].map { (time: Int) in queue.backlog(at: .zero + .seconds(time)) }
    #expect(ofTwo == .zero && ofThree == [.seconds(1), .seconds(4), .zero])
  }

  @Test(arguments: [true, false])
  mutating func `Dials that have waited out a cut are no delay`(wereHealthy: Bool) {
    let peers = [1, 2].map { Endpoint(ipv4: 1, port: $0) }
    for peer in peers { add(peer.port) }
    _ = dial(atMilliseconds: 0)
    queue.doubtPeers(at: .zero + .seconds(1)) { wereHealthy ? Set(peers) : [] }
    let delays = peers.map { queue.succeed($0, at: .zero + .seconds(2)) }
    #expect(delays == [.zero, wereHealthy ? .seconds(2) : .zero])
  }

  @Test mutating func `The queue holds 64 KiB for each of 256 addresses`() {
    let addresses = (1...300).count { add($0) }
    let packets = (1...100).count { _ in add(1, size: 1_024) }
    #expect(addresses == 256 && packets == 63)
  }
}
