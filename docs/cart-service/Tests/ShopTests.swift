import Foundation
import Grapevine
import GrapevineTesting
import Testing

@testable import CartService

@Test func `a cart keeps its items when its server is replaced`() async throws {
  let folder = URL.temporaryDirectory.appending(path: UUID().uuidString)
  try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
  defer { try? FileManager.default.removeItem(at: folder) }
  let shop = Shop(storage: Storage(folder: folder))

  try await withTestCluster(size: 1, configure: { $0.gossip = GossipConfiguration() }) { cluster in
    cluster.run(shop.serveCarts)
    let old = cluster.nodes[0]
    #expect(try await old.ask(Shop.carts, 2, key: "cart-17") == 2)
    let new = try await cluster.add()
    try await old.leave()
    #expect(try await new.ask(Shop.carts, 1, key: "cart-17") == 3)
  }
}
