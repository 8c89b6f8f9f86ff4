package import GrapevineCore
import GrapevineTransport

/// Injects packet loss for tests and evaluations, at a seeded random rate or by destination.
package struct SendLoss: Sendable {
  /// Destinations to which all packets are dropped and connections never complete.
  package var unreachable: Set<Endpoint> = []
  /// The number of packets dropped so far.
  package private(set) var count = 0
  private let rate: Double
  /// The state of the SplitMix64 random generator.
  private var state: UInt64

  /// Creates an injector that drops the fraction `rate` of all packets, from 0 to 1.
  package init(rate: Double = 0, seed: UInt64 = 0) {
    precondition(rate >= 0 && rate <= 1, "a loss of \(rate)")
    self.rate = rate
    state = seed
  }

  fileprivate mutating func shouldDrop(to destination: Endpoint) -> Bool {
    state &+= 0x9E37_79B9_7F4A_7C15
    var mixed = state
    mixed = (mixed ^ mixed >> 30) &* 0xBF58_476D_1CE4_E5B9
    mixed = (mixed ^ mixed >> 27) &* 0x94D0_49BB_1331_11EB
    mixed ^= mixed >> 31
    let isLost = Double(mixed >> 11) * 0x1p-53 < rate || unreachable.contains(destination)
    if isLost { count += 1 }
    return isLost
  }
}

extension SendLoss? {
  /// Calls `write` until it appends a packet that isn't dropped, and returns its destination.
  ///
  /// Returns nil when `write` has no more packets.
  package mutating func next(
    into bytes: inout [UInt8],
    _ write: (inout [UInt8]) -> Endpoint?
  ) -> Endpoint? {
    while true {
      let start = bytes.count
      guard let destination = write(&bytes) else { return nil }
      guard self?.shouldDrop(to: destination) == true else { return destination }
      bytes.removeLast(bytes.count - start)
    }
  }
}

extension NodeRuntime {
  /// Reads or changes the injected packet loss.
  package func withSendLoss<Result>(_ body: (inout SendLoss) -> Result) -> Result {
    driver.state.withLock { state in
      var loss = state.loss ?? SendLoss()
      defer { state.loss = loss }
      return body(&loss)
    }
  }

  /// Simulates a power failure: the node stops without notifying its peers.
  ///
  /// The sockets stay open but unread. No packet is refused, and the kernel still accepts
  /// connections, but nothing is ever answered. `close` still closes the sockets.
  package func fallSilent() {
    driver.table.withLock { $0.isSilent = true }
    let id = driver.state.withLock { state in
      state.actions = []
      return state.clientID.take()
    }
    if let id { loop.remove(id) }
  }
}

extension Node {
  /// Simulates a power failure: the node's sockets stay open, but it no longer reads or answers.
  package func fallSilent() { runtime.fallSilent() }

  /// Blocks packets and new connections to `endpoints`; established connections keep working.
  package func setUnreachable(_ endpoints: Set<Endpoint>) {
    runtime.withSendLoss { $0.unreachable = endpoints }
  }
}
