import Grapevine

// RingWorker NAME PORT SEED KEYS: serves that many keys of the ring "shards", with a status page.
// One key is HTML. Work takes four seconds to stop, so that a hand-over can be watched.
let arguments = CommandLine.arguments
var configuration = Node.Configuration(
  name: arguments[1],
  bind: "127.0.0.1:\(arguments[2])",
  seedAddresses: ["127.0.0.1:\(arguments[3])"]
)
configuration.statusPage = .local
let count = Int(arguments[4]) ?? 1
let keys = [#"<img src=x onerror="alert(1)">"#] + (1..<count).map { "shard-\($0)" }

try await withNode(configuration, leavingOn: [.sigterm]) { node in
  let placement = node.attach(try HashRing<Peer>(tokensPerNode: 256))
  try await node.changeShardState(to: .participant)
  try await node.withLocks(prefix: "shards", placement: placement, evenly: keys) { ring in
    try await ring.serve(keys) { _ in
      try? await Task.sleep(for: .seconds(3_600))
      await Task { try? await Task.sleep(for: .seconds(4)) }.value
    }
  }
}
