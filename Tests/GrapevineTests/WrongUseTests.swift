import TestSupport
import Grapevine
import GrapevineCore
import Testing

/// Tests every throwing call on a node in the wrong state or with an invalid value.
///
/// Each error must name the offending value and explain the problem in a sentence.
@Suite(.inTurn, .nodesStay, .timeLimit(.minutes(5))) struct WrongUseTests {
  /// A call to a node, with the error code that it should throw.
  struct Call: Sendable, CustomTestStringConvertible {
    let testDescription: String
    let code: NodeError.Code?
    let body: @Sendable (Node) async throws -> Void

    init(
      _ name: String,
      _ code: NodeError.Code? = nil,
      _ body: @escaping @Sendable (Node) async throws -> Void
    ) {
      testDescription = name
      self.code = code
      self.body = body
    }
  }

  /// The calls that require an active node.
  private static let all = [
    Call("set") { try $0.set("key", "value") },
    Call("set bytes with a time to live") { try $0.set("key", [1], timeToLive: .seconds(1)) },
    Call("delete") { try $0.delete("key") },
    Call("update") { try $0.update([.set("key", to: "value")]) },
    Call("join") { try await $0.join(["127.0.0.1:9"]) },
    Call("join nobody") { try await $0.join([]) },
    Call("waitForReplication") { try await $0.waitForReplication() },
    Call("changeShardState") { try await $0.changeShardState(to: .participant) },
    Call("reachability") { _ = try await $0.reachability(of: "other") },
    Call("waitForKeys") { try await $0.waitForKeys(["key"], of: "other") },
    Call("announceLeaving") { try $0.announceLeaving() },
    Call("withLocks") { try await $0.withLocks(prefix: "p") { _ in } },
  ]

  /// The calls that fail after close, including those that still work after leaving.
  private static let onceClosed =
    all + [
      Call("leave") { try await $0.leave() },
      Call("leave with a hand-over") { try await $0.leave(drain: .seconds(60)) },
      Call("waitForSize") { try await $0.waitForSize(2) },
    ]

  /// Calls with invalid values, for a healthy node without peers.
  private static let wrongValues = [
    Call("an empty key", .invalidChange) { try $0.set("", "value") },
    Call("a long key", .invalidChange) { try $0.set(String(repeating: "k", count: 1025), "v") },
    Call("a reserved key", .invalidChange) { try $0.delete("grapevine:x") },
    Call("a large value", .invalidChange) { node in
      try node.set("k", [UInt8](repeating: 0, count: 1 << 20 + 1))
    },
    Call("no time to live", .invalidChange) { try $0.set("k", "v", timeToLive: .zero) },
    Call("no address", .joinFailed) { try await $0.join([""]) },
    Call("a port that is none", .joinFailed) { try await $0.join(["127.0.0.1:70000"]) },
    Call("an address of two ports", .joinFailed) { try await $0.join(["1.2.3.4:1:2"]) },
    Call("a version to come", .invalidChange) { try await $0.waitForReplication(of: 1_000) },
    Call("no weight", .invalidChange) {
      try await $0.changeShardState(to: .participant, weight: 0)
    },
    Call("a skipped state", .invalidTransition) { try await $0.changeShardState(to: .terminating) },
    Call("a stranger's reachability", .unknownMember) { _ = try await $0.reachability(of: "x") },
    Call("its own reachability", .unknownMember) { _ = try await $0.reachability(of: "n") },
    Call("keys of a stranger", .keysMissing) {
      try await $0.waitForKeys(["key"], of: "x", timeout: .milliseconds(1))
    },
    Call("a size that is not reached", .sizeNotReached) {
      try await $0.waitForSize(2, timeout: .milliseconds(1))
    },
    Call("sealing without a sealer", .invalidConfiguration) { try $0.setSealingMode(.accept) },
  ]

  private func error(of call: Call, _ node: Node) async throws -> NodeError {
    let thrown = await #expect(throws: (any Error).self) { try await call.body(node) }
    let error = try #require(thrown as? NodeError, "\(call.testDescription): \(thrown as Any)")
    #expect(error.description.hasPrefix("“\(error.value.shortened(to: 300))”: "))
    #expect(error.reason.split(separator: " ").count >= 4, "“\(error.reason)” is no sentence")
    return error
  }

  @Test(arguments: Self.onceClosed) func `Calls fail after close`(_ call: Call) async throws {
    let node = try makeNode("n")
    node.close()
    let error = try await error(of: call, node)
    #expect(error.code == .closed && error.value == "n")
  }

  @Test(arguments: Self.all) func `Calls fail after leaving`(_ call: Call) async throws {
    let node = try makeNode("n")
    try await node.leave()
    let error = try await error(of: call, node)
    #expect(error.code == .left && error.value == "n")
  }

  @Test(arguments: Self.wrongValues) func `Invalid values are rejected`(_ call: Call) async throws {
    let node = try makeNode("n")
    let before = node.fingerprint
    let error = try await error(of: call, node)
    #expect(error.code == call.code)
    #expect(node.fingerprint == before)
  }
}
