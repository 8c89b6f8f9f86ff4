// A worker that shares twelve shards with others of its kind. Start some, each in its terminal:
//
//   ShardWorker 127.0.0.1:7000
//   ShardWorker 127.0.0.1:7001 127.0.0.1:7000
//
// After Ctrl-C or SIGTERM a worker hands its shards over. After `kill -9` the others take them.
import Glibc
import Grapevine

@main
struct ShardWorker {
  static let shards = (0..<12).map { "shard-\($0)" }

  let node: Node

  static func main() async {
    let arguments = CommandLine.arguments.dropFirst()
    let address = arguments.first ?? "127.0.0.1:7000"
    // In Kubernetes, the name would be the pod's.
    let configuration = Node.Configuration(name: address, bind: address)
    do {
      try await withNode(configuration, leavingOn: [.sigterm, .sigint], drain: .seconds(3)) {
        node in
        try await ShardWorker(node: node).run(seeds: Array(arguments.dropFirst()))
      }
    } catch {
      print("\(error)\nusage: ShardWorker [OWN-ADDRESS:PORT [OTHER-ADDRESS:PORT ...]]")
      exit(1)
    }
  }

  func run(seeds: [String]) async throws {
    let placement = node.attach(try HashRing<Peer>(tokensPerNode: 256))
    try await node.changeShardState(to: .participant)
    // Join before the ring opens: a worker that is alone takes all shards.
    if !seeds.isEmpty { try await node.join(seeds) }

    try await node.withLocks(
      prefix: "shards",
      placement: placement,
      evenly: Self.shards,
      drain: .seconds(5)
    ) { ring in
      let display = Task { try await showHolders(ring) }
      defer { display.cancel() }
      try await ring.serve(Self.shards, work)  // returns when all shards are handed over
    }
  }

  /// Serves a shard until the task is cancelled; the next worker starts when this has returned.
  func work(on lock: OwnershipLock) async throws {
    say("starts \(lock.key) with epoch \(lock.epoch)")
    defer { say("stops \(lock.key)") }
    while true {
      try lock.check()
      // Do one step of your work here, and pass `lock.epoch` with each write.
      try await Task.sleep(for: .milliseconds(100))
    }
  }

  /// Prints who holds which shards whenever that has changed.
  func showHolders(_ ring: LockRing) async throws {
    var shown: [String] = []
    while true {
      try await Task.sleep(for: .seconds(1))
      let rows = Dictionary(grouping: Self.shards) { ring.holder(of: $0)?.name ?? "nobody" }
        .map { "\n  \($0.key) holds \($0.value.joined(separator: " "))" }.sorted()
      if rows != shown { say("sees:" + rows.joined()) }
      shown = rows
    }
  }

  func say(_ text: String) {
    var now = timeval()
    gettimeofday(&now, nil)
    print("\(now.tv_sec).\("\(1_000_000 + now.tv_usec)".dropFirst()) \(node.name) \(text)")
    fflush(nil)
  }
}
