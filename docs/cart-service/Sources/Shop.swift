import Grapevine
import Logging

/// The work of each server: it holds some of the carts, and may be the one that writes the report.
struct Shop {
  /// Adds a number of items to a cart, and returns how many it has.
  static let carts = ClusterQuestion<Int, Int>("carts").sharded(into: 32)

  let storage: Storage

  func serveCarts(on node: Node) async throws {
    try await node.serve(Self.carts, handling: .init(concurrencyLimit: 8)) { lock in
      CartShard(lock, storage, counts: try await storage.load(under: lock))
    } answer: { shard, cart, count in
      try await shard.add(count, to: cart)
    }
  }

  func report(on node: Node) async throws {
    try await node.lead("report") { lock in
      while true {
        do {
          try await storage.set("servers", to: node.liveMemberCount, under: lock)
        } catch  where !Task.isCancelled {
          // An error that left this closure would stop the server, and then each next leader.
          Logger(label: "report").warning("the report wasn't saved: \(error)")
        }
        try await Task.sleep(for: .seconds(1))
      }
    }
  }
}

/// Answers reads from memory, and saves each change before it answers.
actor CartShard {
  private let lock: OwnershipLock
  private let storage: Storage
  private var counts: [String: Int]

  init(_ lock: OwnershipLock, _ storage: Storage, counts: [String: Int]) {
    (self.lock, self.storage, self.counts) = (lock, storage, counts)
  }

  /// No other request for the cart runs while this one awaits the storage.
  func add(_ count: Int, to cart: String) async throws -> Int {
    let sum = counts[cart, default: 0] + count
    if count > 0 {
      try await storage.set(cart, to: sum, under: lock)
      counts[cart] = sum
    }
    return sum
  }
}
