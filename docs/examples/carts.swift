import Foundation
import Grapevine

// Carts PORT: reads lines such as “cart-17 apple”. One file per shard stands in for a database.
actor Shard {
  let lock: OwnershipLock
  var carts: [String: [String]] = [:]
  init(_ lock: OwnershipLock) throws {
    self.lock = lock
    guard let saved = FileManager.default.contents(atPath: lock.key) else { return }
    carts = try JSONDecoder().decode([String: [String]].self, from: saved)
  }
  func add(_ item: String, to cart: String) throws -> Int {
    try lock.check()
    carts[cart, default: []].append(item)
    try JSONEncoder().encode(carts).write(to: URL(filePath: lock.key), options: .atomic)
    return carts[cart, default: []].count
  }
}

let carts = ClusterQuestion<String, Int>("carts").sharded(into: 64)
let port = CommandLine.arguments.dropFirst().first ?? "7000"
let configuration = Node.Configuration(bind: "127.0.0.1:\(port)", seedAddresses: ["127.0.0.1:7000"])

try await withNode(configuration, leavingOn: [.sigterm, .sigint]) { node in
  Thread.detachNewThread { [carts] in
    while let words = readLine()?.components(separatedBy: " "), let item = words.last {
      Task {
        do { print(item, try await node.ask(carts, item, key: words[0])) } catch { print(error) }
      }
    }
  }
  try await node.serve(carts, load: Shard.init) { try await $0.add($2, to: $1) }
}
