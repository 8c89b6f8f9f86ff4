public import GrapevineCore

/// Waits for members that signal readiness by setting keys.
extension Node {
  /// Waits until the member `name` is live and has a value for each of `keys`.
  ///
  /// - Parameters:
  ///   - keys: The required keys. If the set is empty, the member only has to be live.
  ///   - name: The member's name; the node doesn't have to know the member yet. If this is the
  ///     node's own name, the call checks once and doesn't wait.
  ///   - timeout: The longest time to wait.
  /// - Returns: The member with its entries.
  /// - Throws: ``NodeError`` with one of these codes:
  ///   - `keysMissing` if the timeout expires. The error's reason says what was missing.
  ///   - `left`, `nameTaken` or `closed` if the node has left, lost its name or been closed.
  ///   - `cancelled` if the task is cancelled.
  @discardableResult
  public func waitForKeys(
    _ keys: Set<String>,
    of name: String,
    timeout: Duration = .seconds(60)
  ) async throws(NodeError) -> Member {
    try hub.checkActive(self.name)
    let subscriber = Subscriber(queue: makeQueue { $0.mayMakeReady(name, with: keys) })
    hub.add(subscriber)
    defer { hub.remove(subscriber) }
    let member: Member? = await loop.run(atMost: timeout) {
      func ready() -> Member? {
        self.member(named: name).flatMap { $0.isLive && $0.has(keys) ? $0 : nil }
      }
      // Check first: the keys may be set already, and a node gets no events for its own changes.
      if let member = ready() { return member }
      guard !name.trimmed.hasSameBytes(as: self.name) else { return nil }
      while await subscriber.next() != nil {
        if let member = ready() { return member }
      }
      return nil
    }
    if let member { return member }
    guard !Task.isCancelled else { throw .cancelled(self.name) }
    if let reason = hub.endReason(self.name) { throw reason }
    throw .keysMissing(keys, member: self.member(named: name), name: name, timeout)
  }
}

extension Member {
  fileprivate func has(_ keys: Set<String>) -> Bool {
    keys.allSatisfy { self[$0] != nil }
  }
}

extension Event {
  /// Returns whether this event could make the member `name` live with all required keys.
  fileprivate func mayMakeReady(_ name: String, with keys: Set<String>) -> Bool {
    switch self {
    case .keySet(_, let entry) where !keys.contains(entry.key): false
    case .joined(let id), .up(let id), .keySet(let id, _), .replaced(_, by: let id):
      id.name.hasSameBytes(as: name.trimmed)
    default: false
    }
  }
}

extension NodeError {
  fileprivate static func keysMissing(
    _ keys: Set<String>,
    member: Member?,
    name: String,
    _ timeout: Duration
  ) -> NodeError {
    let state: String
    if let member, member.isLive {
      let missing = keys.filter { member[$0] == nil }.sorted().joined(separator: ", ")
      state = "it is live and has no value for: \(missing)"
    } else if let member {
      state = member.hasLeft ? "it has left" : "it is down"
    } else {
      state = "no member of that name is known"
    }
    let when =
      member?.isSelf == true
      ? "of this node itself, which is not waited for," : "after \(timeout.readable)"
    return NodeError(.keysMissing, value: name, reason: "\(when) \(state)")
  }
}
