import GrapevineCore
import GrapevineTransport

/// Joins a cluster, and decides whether failed addresses are an error or only a warning.
extension Node {
  /// How long ``join(_:timeout:)`` waits for the other addresses after its first success: 400 ms.
  public static var joinGracePeriod: Duration { Engine.joinGracePeriod }

  /// Joins the nodes at `addresses` and returns their names.
  ///
  /// An address is an IPv4 address, an IPv6 address or a host name, with or without a port. The
  /// port defaults to this node's bound port. White space around an address is ignored. All
  /// addresses are tried concurrently, including all addresses of a host name; this node's own
  /// address is skipped.
  ///
  /// The call waits until one address succeeds or all have failed, for up to `timeout`. Without a
  /// timeout, `streamTimeout` and the resolver's timeouts apply. Each address that fails is logged.
  ///
  /// After the first success, the call returns within 500 ms, with the nodes joined by then. The
  /// node keeps trying the other addresses in the background until it leaves or is closed.
  ///
  /// You can give all nodes of a cluster the same addresses. The first node finds its own address
  /// in the list and gets no answer from the others, so it logs a warning and returns an empty
  /// list. The call still throws if another node answers and refuses the join, or if an address is
  /// malformed.
  ///
  /// The node remembers the addresses, so that a split cluster can merge. It contacts them
  /// periodically, and resolves host names every 30 s, or more often while no other member is live.
  /// When a host name no longer resolves to an IP address, the node forgets that IP address.
  ///
  /// You can call this method at any time, even while another call waits.
  ///
  /// - Returns: The names of the nodes joined, in the order of the addresses. Empty if `addresses`
  ///   is empty, or if this node is the first.
  /// - Throws: ``NodeError`` with one of these codes:
  ///   - `joinFailed` if no address could be joined. The error gives the reason for each address.
  ///   - `left` or `closed` if the node has left or was closed.
  ///   - `cancelled` if the task was cancelled.
  @discardableResult
  public func join(
    _ addresses: [String],
    timeout: Duration? = nil
  ) async throws(NodeError) -> [String] {
    try checkMayJoin()
    let result = await hub.joins.join(addresses, .once, timeout: timeout)
    var (joined, failures): ([String], [AddressFailure]) = ([], [])
    switch result {
    case .alone(let unanswered)
    where !unanswered.isEmpty && status == .active && !Task.isCancelled && liveMemberCount == 1:
      log.reportAlone(unanswered)
      return []
    case .connected(let names, let others): (joined, failures) = (names, others)
    case .alone(let all), .failed(let all): failures = all
    case .ended: throw .closed(name)
    }
    for failure in failures { log.write(.warning, failure) }
    guard !Task.isCancelled else { throw .cancelled(name) }
    guard joined.isEmpty, !failures.isEmpty else { return joined }
    try checkMayJoin()
    guard case .failed = result else { return [] }
    let isNameTaken = failures.contains { failure in
      if case .notJoined(.nameTaken) = failure.reason { true } else { false }
    }
    throw NodeError(
      .joinFailed,
      value: addresses.joined(separator: ", "),
      reason: "none of the addresses could be joined"
        + (isNameTaken ? " by \(id) at \(address)" : ""),
      failures: failures
    )
  }

  /// Waits until the node has tried its seeds once, so that its views show the cluster.
  ///
  /// The call returns when every seed has sent its cluster's state or has failed. Once one seed has
  /// answered, the others get ``joinGracePeriod`` to begin. The call also covers a first
  /// ``join(_:timeout:)`` that is in progress. If no seed answers, the call returns normally, and
  /// the node keeps trying them.
  ///
  /// - Throws: ``NodeError`` with one of these codes:
  ///   - `left`, `nameTaken` or `closed` if the node is no longer active.
  ///   - `cancelled` if the task was cancelled.
  public func waitForSeeds() async throws(NodeError) {
    await hub.joins.waiters.wait(for: !isInFirstContact || hub.isClosed)
    guard !Task.isCancelled else { throw .cancelled(name) }
    try hub.checkActive(name)
  }

  private func checkMayJoin() throws(NodeError) {
    guard !hub.isClosed else { throw .closed(name) }
    guard !hub.isLeaving else { throw .left(name) }
  }
}
