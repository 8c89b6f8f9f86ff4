import Foundation
import Grapevine
import GrapevineServiceLifecycle
import Logging
import ServiceLifecycle
import UnixSignals

/// A server of shopping carts, which saves them in the current folder.
///
///     shop NAME ADDRESS SEED,SEED,… withNode|NodeService TRANSPORT [everything] [majority]
@main enum Shop {
  static let carts = ClusterQuestion<String, Int>("carts").sharded(into: 64)
  static let words = CommandLine.arguments
  static let seeds = words[3].components(separatedBy: ",")
  static let usesNodeService = words[4] == "NodeService"
  static let majorityOf = words.contains("majority") ? seeds.count : nil

  static func main() async throws {
    var configuration = Node.Configuration(name: words[1], bind: words[2], seedAddresses: seeds)
    configuration.logSink = StandardErrorSink(minimumLevel: .info)
    let transport = Transport(rawValue: words[5]) ?? .udp
    try transport.configure(&configuration)
    let writers = Writers()
    guard usesNodeService else {
      return try await withNode(configuration, leavingOn: [.sigterm]) { node in
        try await withThrowingDiscardingTaskGroup { group in
          group.addTask { try await work(on: node, writers) }
          group.addTask { try await FrontEnd(node: node, writers: writers).run() }
          group.addTask { try await transport.serve(node) }
        }
      }
    }
    let node = try Node(configuration)
    let group = ServiceGroup(
      services: [NodeService(node), FrontEnd(node: node, writers: writers)],
      gracefulShutdownSignals: [.sigterm],
      logger: Logger(label: "shop")
    )
    async let _: Void = transport.serve(node)
    async let working: Void = work(on: node, writers)
    try await group.run()
    try await working
  }

  static func work(on node: Node, _ writers: Writers) async throws {
    try await withThrowingDiscardingTaskGroup { group in
      group.addTask { try await serveCarts(on: node) }
      guard words.contains("everything") else { return }
      group.addTask { try await node.lead("cron", majorityOf: majorityOf, lead) }
      group.addTask { try await writers.write(on: node) }
      for prefix in ["user/", "count/"] { group.addTask { await writers.follow(prefix, on: node) } }
    }
  }

  static func serveCarts(on node: Node) async throws {
    try await node.serve(carts, majorityOf: majorityOf) { lock in
      emit("loads \(lock.key)")
      return try await CartShard(lock)
    } answer: { shard, cart, item in
      emit("handles \(item) \(shard.lock.key)")
      return try await shard.add(item, to: cart)
    } unload: { shard in
      emit("unloads \(shard.lock.key)")
    }
  }

  /// Reports the time while it holds the lock, and takes 100 ms to stop, as real work would.
  static func lead(under lock: OwnershipLock) async {
    var stepsLeft = 5
    while stepsLeft > 0, case let now = Date().timeIntervalSince1970, lock.isHeld {
      emit("leads \(lock.epoch) \(now)")
      if Task.isCancelled { stepsLeft -= 1 }
      await Task { try? await Task.sleep(for: .milliseconds(20)) }.value
    }
    await lock.waitUntilLost()
  }
}
