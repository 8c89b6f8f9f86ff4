internal import EvalScenarios
internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineSharding

/// A read that a service makes for each request.
enum Read: String, CaseIterable {
  case key, members, peers, view, owners
  case afterWrite = "after-write"

  var title: String {
    switch self {
    case .key: "one key"
    case .members: "members"
    case .peers: "shardMembers"
    case .view: "the least value in a view"
    case .owners: "three owners across zones"
    case .afterWrite: "members, after one has written"
    }
  }

  /// Returns the read as a function of a counter, on a node that knows `count` synthetic members.
  func prepare(memberCount count: Int) throws -> (Int) throws -> Int {
    let node = try Self.makeNode(memberCount: count)
    let key = Sample.entry(1).key
    switch self {
    case .key:
      // The collisions of a single name would depend on the node's random hash key.
      let names = (1..<max(count, 2)).map { Sample.id($0).name }
      return { node.value(of: key, member: names[$0 % names.count])?.count ?? 0 }
    case .members: return { _ in node.members.count }
    case .peers: return { _ in node.shardMembers.count }
    case .view:
      let view = node.view(of: ClusterKey<String>(key))
      return { _ in view.current.min { $0.value < $1.value }?.value.utf8.count ?? 0 }
    case .owners:
      var ring = try HashRing<Peer>(tokensPerNode: 256)
      ring.replacePeers(with: (0..<max(count, 3)).map(Self.peer))
      return {
        try ring.owners(of: ShardKey("\($0)"), count: 3, for: .read, acrossZones: true).count
      }
    case .afterWrite:
      var version: Version = 1
      return { _ in
        version += 1
        Self.deliver(Self.write(at: version), to: node)
        return node.members.count
      }
    }
  }

  /// Creates a closed node, so that nothing runs beside the reads and no packet leaves.
  static func makeNode(memberCount: Int) throws -> Node {
    var configuration = Node.Configuration(name: "reader", bind: "127.0.0.1:0")
    (configuration.logSink, configuration.gossip.interval) = (nil, .seconds(3_600))
    let node = try Node(configuration)
    node.runtime.close()
    deliver(Sample.introduction(1..<memberCount, version: 1), to: node)
    guard node.memberCount == memberCount else {
      throw CommandError("a node knows \(node.memberCount) of \(memberCount) members")
    }
    return node
  }

  private static func deliver(_ packet: [UInt8], to node: Node) {
    node.runtime.withEngine { engine, now in
      engine.reportsEntries = false
      engine.receiveFromPeer(packet, at: Sample.endpoint(1), now: now)
    }
  }

  private static func write(at version: Version) -> [UInt8] {
    var (packet, entry): ([UInt8], [UInt8]) = (Sample.packet(.delta, from: 1) + [0], [])
    StoredEntry(key: "load", value: [1], version: version, isDeleted: false)
      .write(after: version - 1, to: &entry)
    let head = Section.begin(Sample.key(1), in: &packet)
    Sample.writeState(entry, base: version - 1, end: version, to: &packet)
    Section.end(head, in: &packet)
    return packet
  }

  private static func peer(_ index: Int) -> Peer {
    Peer(
      id: Sample.id(index),
      address: Sample.endpoint(index),
      state: .participant,
      zone: "zone-\(index % 3)"
    )
  }
}
