package import GrapevineCore
package import GrapevineTransport

/// Runs an engine on an event loop: owns its sockets and gives any thread locked access to it.
///
/// The runtime stops on `close`, or when its last reference is released.
package final class NodeRuntime: Sendable {
  /// The address that the sockets are bound to; its port is never zero.
  package let boundEndpoint: Endpoint
  let loop: EventLoop
  let driver: EngineDriver
  /// Held while one reader builds a list of members, so that others wait for its result.
  private let listLock: Locked<Bool> = Locked(false)

  /// Binds the sockets and creates the engine; no I/O happens until `start`.
  ///
  /// - Parameters:
  ///   - bind: The address of both sockets; with port 0 the system chooses one port for both.
  ///   - prebound: Sockets that are already bound, to use instead of `bind`.
  ///   - tunnels: The limits for tunnels; nil if packets go over UDP.
  ///   - loop: The event loop that drives the engine; the runtime retains it.
  ///   - delegate: The receiver of the engine's events. It is retained until the runtime stops, so
  ///     it must not retain the runtime.
  ///   - sendLoss: Injected packet loss.
  ///   - network: The in-memory network to bind on; nil for the system's.
  ///   - streamTimeout: How long a finished stream may take to flush its remaining bytes.
  ///   - sealing: The encryption of packets and streams; nil for plaintext.
  ///   - advertise: Returns the address to advertise, given the bound address.
  ///   - addressSelector: Returns the selector that updates the advertised address, given the bound
  ///     address; nil keeps the address fixed.
  ///   - makeEngine: Creates the engine, given the advertised address.
  /// - Throws: `SystemError` if the address can't be bound, or any error from `advertise` or
  ///   `makeEngine`.
  package init(
    bind: Endpoint,
    prebound: BoundSockets? = nil,
    tunnels: TunnelLimits? = nil,
    loop: EventLoop,
    delegate: (any NodeRuntimeDelegate)?,
    sendLoss: SendLoss? = nil,
    network: (any SubstituteNetwork)? = nil,
    streamTimeout: Duration = .seconds(10),
    sealing: NodeSealing? = nil,
    advertise: (_ bound: Endpoint) throws -> Endpoint = { $0 },
    addressSelector: (_ bound: Endpoint) -> AddressSelector? = { _ in nil },
    makeEngine: (_ advertised: Endpoint) throws -> Engine
  ) throws {
    let sockets = try Self.makeSockets(bind, prebound, on: network, streamsOnly: tunnels != nil)
    boundEndpoint = sockets.endpoint
    let advertised = try advertise(sockets.endpoint)
    let engine = try makeEngine(advertised)
    self.loop = loop
    driver = EngineDriver(
      engine: engine,
      sockets: sockets,
      advertised: advertised,
      addressSelector: addressSelector(sockets.endpoint),
      tunnels: tunnels,
      delegate: delegate,
      sendLoss: sendLoss,
      streamTimeout: streamTimeout,
      sealing: sealing
    )
    driver.table.withLock { $0.stallWatch = (network as? DialerNetwork)?.stallWatch }
  }

  private static func makeSockets(
    _ bind: Endpoint,
    _ prebound: BoundSockets?,
    on network: (any SubstituteNetwork)?,
    streamsOnly: Bool
  ) throws -> PortPair {
    if let network {
      let pair = try network.bind(bind)
      return streamsOnly ? PortPair(listener: pair.listener) : pair
    }
    guard let prebound else {
      return streamsOnly ? try PortPair(bindingStreamsOnly: bind) : try PortPair(bind: bind)
    }
    guard let datagrams = prebound.datagrams else {
      return try PortPair(listener: prebound.listener)
    }
    let pair = try PortPair(datagrams: datagrams, listener: prebound.listener)
    return streamsOnly ? PortPair(listener: pair.listener) : pair
  }

  deinit {
    driver.end { loop.removeSoon($0) }
  }
}

extension NodeRuntime {
  /// Attaches the engine to the loop, so that it starts receiving and sending.
  ///
  /// Call this once, and not on the loop's own thread.
  package func start() throws(SystemError) {
    try driver.start(on: loop)
  }

  /// Runs `body` under the engine's lock, and then processes the engine's outputs.
  ///
  /// Before this returns, events have reached the delegate and UDP packets have reached the kernel.
  /// Stream actions are left to the loop. The loop is woken if there are stream actions, or if the
  /// engine's deadline has moved earlier.
  ///
  /// After `close` the engine can still be read, but its outputs are ignored.
  package func withEngine<Result, Failure: Error>(
    _ body: (inout Engine, Instant) throws(Failure) -> Result
  ) throws(Failure) -> Result {
    try driver.withEngine(on: loop, body)
  }

  /// Reads the engine under its lock; cheaper than `withEngine`, since there are no outputs to
  /// drain.
  package func inspectEngine<Result, Failure: Error>(
    _ body: (borrowing Engine, Instant) throws(Failure) -> Result
  ) throws(Failure) -> Result {
    try driver.inspectEngine(body)
  }

  /// Returns a copy of the engine for long reads, and runs `body` atomically with making it.
  func copyEngine(_ body: () -> Void = {}) -> (engine: Engine, now: Instant) {
    inspectEngine { engine, now in
      body()
      return (copy engine, now)
    }
  }

  /// Returns all members with their entries, and runs `body` atomically with that snapshot.
  func members(_ body: () -> Void) -> [Member] {
    let (engine, now) = copyEngine(body)
    return engine.members(now: now)
  }

  /// Returns all members from the engine's cache, or builds the list outside the engine's lock.
  func members(withEntries: Bool) -> [Member] {
    func cached() -> [Member]? {
      driver.withState {
        $0.engine.cachedMembers(withEntries: withEntries, now: MonotonicClock.now())
      }
    }
    if let members = cached() { return members }
    return listLock.withLock { _ in
      if let members = cached() { return members }
      let now = MonotonicClock.now()
      let members = driver.withState { state in
        state.engine.beginCachingMembers(withEntries: withEntries, now: now)
        return state.engine
      }.members(withEntries: withEntries, now: now)
      driver.withState { $0.engine.finishCaching(members, withEntries: withEntries) }
      return members
    }
  }

  /// The address that the node currently advertises.
  package var advertisedEndpoint: Endpoint {
    inspectEngine { engine, _ in engine.localEndpoint }
  }

  /// The sockets' counters.
  package var transportMetrics: TransportMetrics { driver.metrics.withLock { $0 } }

  /// Stops immediately and closes the sockets; to the cluster this looks like a crash.
  ///
  /// Closing twice is harmless. After this returns, the loop no longer calls the delegate, unless
  /// this method was called on the loop's own thread.
  package func close() {
    driver.end { loop.remove($0) }
  }
}
