import GrapevineCore
import GrapevineHandOver
import GrapevineRequests
import GrapevineSharding

/// A question about a key, which the member that holds the key's shard answers.
///
/// ```swift
/// let carts = ClusterQuestion<String, Int>("carts").sharded(into: 64)
/// let itemCount = try await node.ask(carts, "apple", key: "cart-17")
/// ```
///
/// Members answer it with ``Node/serve(_:handling:majorityOf:drain:store:load:answer:unload:)``.
public struct ShardedQuestion<Request: Sendable, Answer: Sendable>: Sendable {
  let base: ClusterQuestion<Request, Answer>
  /// The number of shards.
  public let shardCount: Int

  /// The name of the question's topic, and the prefix of its lock ring.
  public var name: String { base.name }

  /// The name of the shard that `key` belongs to, such as `carts-7`; it is the key of its lock.
  ///
  /// The number is the XXH64 hash of the key's bytes, modulo ``shardCount``.
  public func shard(of key: String) -> String {
    shardName(Int(ShardKey(key).rawValue % UInt64(max(1, shardCount))))
  }

  func shardName(_ number: Int) -> String { ShardRequest.name(ofShard: number, in: name) }

  func validate() throws(NodeError) {
    do {
      try MessageRefusal.check(topic: name)
    } catch {
      throw NodeError(.invalidMessage, value: name, reason: "\(error)")
    }
    guard !(1...LockRing.listedKeyLimit).contains(shardCount) else { return }
    let reason = "“\(name)” must have 1 to \(LockRing.listedKeyLimit) shards"
    throw NodeError(.invalidChange, value: "\(shardCount)", reason: reason)
  }
}

extension ClusterQuestion {
  /// Returns a question that goes to the holder of a key.
  ///
  /// - Parameter shardCount: The number of shards, from 1 to 4,096. It must be the same on all
  ///   members, and is checked when you use the question.
  /// - Returns: The sharded question.
  public func sharded(into shardCount: Int) -> ShardedQuestion<Request, Answer> {
    ShardedQuestion(base: self, shardCount: shardCount)
  }
}
