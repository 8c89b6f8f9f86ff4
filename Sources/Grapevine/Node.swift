@_exported public import GrapevineCore
@_exported public import GrapevineSharding
import GrapevineTransport

/// A member of a cluster: it replicates its own keys to the other members and holds a copy of
/// theirs.
///
/// Call its methods from any thread, including from watchers. Those that aren't `async` return
/// quickly and never wait for the network. A value that you set can be read back immediately.
///
/// ``withNode(_:drain:_:)`` starts and stops a node for you. If you create a node yourself, keep a
/// reference to it for as long as it should run. When the last reference is released, the node
/// stops without leaving, and the others declare it down. Views, watchers and event streams don't
/// retain the node. A watcher's closure should capture the node weakly.
///
/// In an optimized build, a local variable is released after its last use, not at the end of its
/// scope. To keep the node running, end the scope with ``leave(drain:)`` or begin the scope with
/// `defer { node.close() }`.
///
/// ```swift
/// let node = try Node()
/// defer { node.close() }
/// try await node.join(["web.example.org"])
/// for await notice in node.events() { print(notice) }
/// ```
public final class Node: Sendable {
  /// The address that the node advertises to other members.
  ///
  /// The address may change while the node runs, unless ``Configuration/advertise`` is set or
  /// ``Configuration/bind`` names a specific address.
  public var address: Endpoint { runtime.advertisedEndpoint }
  /// The node's name.
  public let name: String
  /// The node's ``Configuration/zone``; nil if it has none.
  public let zone: String?

  package let runtime: NodeRuntime
  let hub: NodeHub
  let peerPublisher = PeerPublisher()
  let ringCache = RingDirectoryCache()
  let joinedRings: Locked<ObjectList<LockRing>> = Locked(ObjectList())
  /// The rings of the sharded services, also while they wait for the seeds.
  let services: Locked<ObjectList<LockRing>> = Locked(ObjectList())
  /// The drivers of the shared maps, by name.
  let maps: Locked<[NameKey: any Sendable]> = Locked([:])
  package let loop: Loop
  let log: NodeLog
  let watcherQueueLimit: Int
  let watcherQueueByteLimit: Int
  let sealing: NodeSealing?
  /// The backlog of inbound streams from the program's server; nil without a dialer.
  let backlog: MemoryBacklog?
  let statusRoutes: StatusRoutes?

  /// Starts a node, which is alone until it joins others or they join it.
  ///
  /// - Throws: ``NodeError`` with the code `invalidConfiguration`, `addressInUse`,
  ///   `addressUnavailable`, `permissionDenied` or `systemFailure`. The error names the offending
  ///   value.
  public init(_ configuration: Configuration = Configuration()) throws(NodeError) {
    let configuration = try configuration.validated()
    loop = if let shared = configuration.loop { shared } else { try Loop() }
    name = configuration.name ?? Self.randomName()
    zone = configuration.zone
    watcherQueueLimit = configuration.watcherQueueLimit
    watcherQueueByteLimit = configuration.watcherQueueByteLimit
    log = NodeLog(sink: configuration.logSink, node: name, thread: loop.logThread)
    let journal = configuration.statusPage.isOn ? ChangeJournal() : nil
    statusRoutes = journal.map { StatusRoutes(journal: $0, isReady: configuration.isReady) }
    hub = NodeHub(
      name: name,
      log: log,
      peerPublisher: peerPublisher,
      journal: journal,
      tracer: configuration.callTracer,
      joins: JoinDriver(seeds: configuration.seeds, resolver: loop.resolver, log: log)
    )
    let id = MemberID(
      name: name,
      generation: configuration.generation ?? WallClock.millisecondsSince1970()
    )
    sealing = configuration.sealer.map { [log] in
      NodeSealing(
        sealer: $0,
        mode: configuration.sealingMode,
        label: configuration.gossip.label,
        log: log
      )
    }
    let network = try configuration.makeDialerNetwork(log: log)
    backlog = network?.backlog
    runtime = try configuration.makeRuntime(
      for: id,
      on: loop,
      network: network ?? configuration.memoryNetwork,
      delegate: hub,
      sealing: sealing
    )
    hub.messages.start(runtime: runtime, loop: loop)
    startJoining(configuration)
    if journal != nil { runtime.withEngine { engine, _ in engine.enableDetails() } }
    do {
      if configuration.statusPage.isOnGossipPort {
        try StatusServer.start(for: self, configuration)
      }
      try runtime.start()
    } catch {
      throw NodeError(error, value: configuration.bind)
    }
    startBackgroundWork()
    logStart(configuration)
  }

  private func startJoining(_ configuration: Configuration) {
    var seeds = SeedSettings(addresses: configuration.seedAddresses)
    (seeds.hasSource, seeds.interval) = (configuration.seeds != nil, configuration.seedInterval)
    seeds.boundEndpoint = runtime.boundEndpoint
    hub.joins.start(runtime)
    runtime.withEngine { $0.start(seeds: seeds, joinsAtStart: configuration.joinsAtStart, now: $1) }
  }

  private func startBackgroundWork() {
    peerPublisher.start(runtime: runtime, thread: loop.delivery)
    observeSealingKeys()
    if let rings = hub.rings {
      Task { [runtime, hub, peerPublisher, loop] in
        await rings.follow(runtime, hub, peerPublisher, on: loop)
      }
    }
  }

  private func logStart(_ configuration: Configuration) {
    log.write(
      .info,
      "started",
      [
        "generation": "\(id.generation)", "address": address.description,
        "label": configuration.gossip.label ?? "none",
        "sealing": sealing?.mode.rawValue ?? "none",
      ]
    )
  }

  deinit {
    stop()
  }

  /// Returns nine lowercase letters and digits from the system's secure random generator.
  private static func randomName() -> String {
    let characters = Array("0123456789abcdefghijklmnopqrstuvwxyz".utf8)
    var source = SystemRandomNumberGenerator()
    let bytes = (0..<9).map { _ in
      characters[Int.random(in: characters.indices, using: &source)]
    }
    return String(decoding: bytes, as: UTF8.self)
  }
}
