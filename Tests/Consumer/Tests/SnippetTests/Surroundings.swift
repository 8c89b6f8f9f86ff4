import Grapevine

#if ServiceLifecycle
  import Logging
  import ServiceLifecycle

  var server: any Service { preconditionFailure("a piece of documentation is run") }

  var logger: Logger { Logger(label: "documentation") }
#endif

// What the pieces of Swift in the documentation leave to their reader. They are compiled, and not
// run: but for what is a test, nothing here is ever called.

var node: Node { preconditionFailure("a piece of documentation is run") }

var configuration: Node.Configuration {
  get { Node.Configuration() }
  set { _ = newValue }
}

var ring: LockRing { preconditionFailure("a piece of documentation is run") }

var secret: String { "" }

func work(on shard: String, fencing epoch: UInt64) async throws {}

func runJobs(fencing epoch: UInt64) async throws {}

func runServer() async throws {}

var carts: ShardedQuestion<String, Int> { preconditionFailure("a piece of documentation is run") }

func serveCarts(on node: Node) async throws {}

actor CartShard {
  var items: [String: [String]] = [:]

  init(_ lock: OwnershipLock) async throws {}

  func add(_ item: String, to cart: String) async throws -> Int { 0 }
}

struct CartDatabase {
  func load(_ shard: String, fencing epoch: UInt64) async throws -> [String: [String]] { [:] }

  func append(_ item: String, to cart: String, in shard: String, fencing: UInt64) async throws {}
}

var database: CartDatabase { CartDatabase() }

/// A peer of a ring without a cluster.
struct Server: ShardPeer {
  var name: String
  var state = PeerState.participant
}

var servers: [Server] { [] }
