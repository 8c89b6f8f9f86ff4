import Foundation
import GRDB
import Grapevine
import GrapevineTesting
import Testing

@testable import CartService

final class CartTests: Sendable {
  private let folder = URL.temporaryDirectory.appending(path: UUID().uuidString)
  private let shop: Shop

  init() throws {
    try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
    shop = Shop(storage: Storage(folder: folder))
  }

  deinit { try? FileManager.default.removeItem(at: folder) }

  @Test func `a cart keeps its items when its server is replaced`() async throws {
    try await withTestCluster(size: 1, configure: { $0.gossip = GossipConfiguration() }) {
      cluster in
      cluster.run(shop.serveCarts)
      let old = cluster.nodes[0]
      #expect(try await old.ask(Shop.carts, 2, key: "cart-17") == 2)
      let new = try await cluster.add()
      try await old.leave()
      #expect(try await new.ask(Shop.carts, 1, key: "cart-17") == 3)
    }
  }

  @Test func `each commit is flushed to the disk`() async throws {
    let database = try await shop.storage.connect()
    #expect(try await database.read { try Int.fetchOne($0, sql: "PRAGMA synchronous") } == 2)
  }

  @Test func `the report goes on after the database has stalled`() async throws {
    let other = try await Storage(folder: folder).connect()
    try await withTestCluster(size: 1) { cluster in
      try await other.write { _ in
        cluster.run(self.shop.report)
        Thread.sleep(forTimeInterval: 8)
      }
      try await cluster.until {
        try other.read { try Int.fetchOne($0, sql: "SELECT count FROM counts") } == 1
      }
    }
  }
}
