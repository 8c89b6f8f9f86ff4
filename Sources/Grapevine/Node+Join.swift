import GrapevineCore
import GrapevineTransport

/// Joins a cluster, and decides whether failed addresses are an error or only a warning.
extension Node {
  /// How long ``join(_:timeout:)`` waits for the other addresses after its first success: 400 ms.
  public static var joinGracePeriod: Duration { .milliseconds(400) }

  /// Joins the nodes at `addresses` and returns their names.
  ///
  /// An address is an IPv4 address, an IPv6 address or a host name, with or without a port. The
  /// port defaults to the one that this node has bound. White space around an address is ignored.
  /// All addresses are tried concurrently, including all addresses of a host name; this node's own
  /// address is skipped.
  ///
  /// The call returns within 500 ms of its first success, with the nodes joined by then. The node
  /// keeps trying the other addresses in the background until it leaves or is closed. Until the
  /// first success the call waits for every address, for up to `timeout`; without a timeout,
  /// `streamTimeout` and the resolver's timeouts apply. Each address that fails is logged.
  ///
  /// You can give all nodes of a cluster the same addresses. The first node finds its own address
  /// in the list and gets no answer from the others, so it logs a warning and returns an empty
  /// list. The call still throws if a node answers and refuses this one, or if an address is
  /// malformed.
  ///
  /// The node remembers the addresses, so that a split cluster can merge. It contacts them
  /// periodically, and resolves host names every 30 s, sooner while no other member is live. It
  /// forgets an address once the name no longer resolves to it. You can call this method at any
  /// time, even while another call waits.
  ///
  /// - Returns: The names of the nodes joined, in the order of the addresses. Empty if `addresses`
  ///   is empty, or if this node is the first.
  /// - Throws: ``NodeError`` with the code `joinFailed` if no address could be joined, with the
  ///   reason for each; or `left`, `closed` or `cancelled`.
  @discardableResult
  public func join(
    _ addresses: [String],
    timeout: Duration? = nil
  ) async throws(NodeError) -> [String] {
    let attempts = try await tryToJoin(addresses, timeout: timeout)
    let joined = attempts.joinedNames
    let failures = attempts.flatMap(\.failures)
    let isFirst = attempts.suggestsFirstNode
    if isFirst, !failures.isEmpty, hub.status == .active, !Task.isCancelled, liveMemberCount == 1 {
      log.write(
        .warning,
        "no other node answers: this node is alone and keeps trying",
        ["addresses": failures.map(\.description).joined(separator: "; ")]
      )
      return []
    }
    for failure in failures { log.write(.warning, failure) }
    guard !Task.isCancelled else { throw .cancelled(name) }
    guard joined.isEmpty else { return joined }
    guard !failures.isEmpty else { return [] }
    try checkMayJoin()
    guard !isFirst else { return [] }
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
}
