internal import Grapevine
internal import GrapevineCore

/// Waits until the node has joined the addresses of `--join`, or may go on without them.
struct Joiner: Sendable {
  typealias Progress = JoinProgress

  let node: Node
  let addresses: [String]
  let timeout: Duration
  let report: @Sendable (Progress) -> Void
  /// Whether a seed's refusal outweighs the peers that are not in a cluster either.
  var heedsRefusals: Bool = true

  /// Waits without a deadline for a node that has the addresses as its seeds.
  func wait() async -> JoinResult {
    guard await node.waitForCluster() else { return .ended }
    return node.liveMemberCount > 1 ? .connected([], []) : .alone(node.seedFailures)
  }

  /// Retries all addresses; with `untilFirstAnswer`, the first success cancels the other attempts.
  func run(untilFirstAnswer: Bool = false) async -> JoinResult {
    let mode = JoinMode.retrying(heedsRefusals: heedsRefusals, endsAtFirstAnswer: untilFirstAnswer)
    return await node.join(addresses, mode, timeout: timeout, report: report)
  }
}
