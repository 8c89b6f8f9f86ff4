public import GrapevineCore

/// Writes a node's own keys, and reads members and their keys.
extension Node {
  /// Sets `key` to the UTF-8 bytes of `value`.
  ///
  /// With a `timeToLive` the node deletes the key after that time; without one the key stays until
  /// you delete it. Each call replaces the key's earlier time to live. If the key already has this
  /// value, the value isn't sent again and the version doesn't change.
  ///
  /// - Returns: The version of the node's state after the change.
  /// - Throws: ``NodeError`` with the code `invalidChange`, `left`, `nameTaken` or `closed`; in
  ///   each case the state is unchanged.
  @discardableResult
  public func set(
    _ key: String,
    _ value: String,
    timeToLive: Duration? = nil
  ) throws(NodeError) -> Version {
    try set(key, Array(value.utf8), timeToLive: timeToLive)
  }

  /// Sets `key` to the text of a number, a Boolean or another losslessly convertible value.
  ///
  /// ```swift
  /// try node.set("load", 0.5)
  /// let load = node.text(of: "load", member: "web-2").flatMap { Double($0) }
  /// ```
  ///
  /// With a `timeToLive` the node deletes the key after that time.
  ///
  /// - Returns: The version of the node's state after the change.
  /// - Throws: ``NodeError`` with the code `invalidChange`, `left`, `nameTaken` or `closed`; in
  ///   each case the state is unchanged.
  @discardableResult
  public func set(
    _ key: String,
    _ value: some LosslessStringConvertible,
    timeToLive: Duration? = nil
  ) throws(NodeError) -> Version {
    try set(key, value.description, timeToLive: timeToLive)
  }

  /// Sets `key` to the bytes `value`.
  ///
  /// With a `timeToLive` the node deletes the key after that time.
  ///
  /// - Returns: The version of the node's state after the change.
  /// - Throws: ``NodeError`` with the code `invalidChange`, `left`, `nameTaken` or `closed`; in
  ///   each case the state is unchanged.
  @discardableResult
  public func set(
    _ key: String,
    _ value: [UInt8],
    timeToLive: Duration? = nil
  ) throws(NodeError) -> Version {
    try update([.set(key: key, value: value, timeToLive: timeToLive)])
  }

  /// Deletes `key`, if the node has it.
  ///
  /// - Returns: The version of the node's state after the change.
  /// - Throws: ``NodeError`` with the code `invalidChange`, `left`, `nameTaken` or `closed`; in
  ///   each case the state is unchanged.
  @discardableResult
  public func delete(_ key: String) throws(NodeError) -> Version {
    try update([.delete(key: key)])
  }

  /// Makes several changes in order, all or none.
  ///
  /// Every reader sees all of the changes or none, also on other members.
  ///
  /// - Complexity: O(number of changes and their bytes).
  /// - Returns: The version of the node's state after the changes.
  /// - Throws: ``NodeError`` with the code `invalidChange`, `left`, `nameTaken` or `closed`; in
  ///   each case the state is unchanged.
  @discardableResult
  public func update(_ changes: [Change]) throws(NodeError) -> Version {
    guard !hub.isClosed else { throw .closed(name) }
    do {
      return try runtime.withEngine { (engine, now) throws(StateError) in
        guard !hub.isLeaving else { throw .hasLeft }
        return try engine.update(changes, now: now)
      }
    } catch {
      throw NodeError(error, name: name)
    }
  }
}

extension Node {
  /// The node's identity.
  ///
  /// The node raises its generation if the cluster remembers a stopped instance that had the same
  /// name and a higher generation.
  public var id: MemberID { runtime.inspectEngine { engine, _ in engine.localID } }

  /// This node as a member, with its own entries.
  public var localMember: Member {
    runtime.inspectEngine { engine, now in engine.localMember(now: now) }
  }

  /// All members that the node knows, with their entries, sorted by name.
  ///
  /// This node is one of them. Members that left or are down stay in the list until they expire.
  /// After ``close()`` the list no longer changes.
  ///
  /// - Complexity: O(1), and O(log n) for each member that has changed since the last read.
  public var members: [Member] { runtime.members(withEntries: true) }

  /// All members that the node knows, like ``members``, but without entries.
  ///
  /// - Complexity: As ``members``.
  public var memberSummaries: [Member] { runtime.members(withEntries: false) }

  /// The member `name` with its entries; nil if the node doesn't know it.
  ///
  /// White space around the name is ignored, here and in all methods that take a member's name.
  public func member(named name: String) -> Member? {
    runtime.inspectEngine { engine, now in engine.member(named: name.trimmed, now: now) }
  }

  /// The value of a member's key; nil if the member or the key is unknown, or the key was deleted.
  public func value(of key: String, member name: String) -> [UInt8]? {
    entry(of: key, member: name)?.value
  }

  /// The value of a member's key, read as UTF-8; nil if the member or the key is unknown, or the
  /// key was deleted.
  public func text(of key: String, member name: String) -> String? {
    entry(of: key, member: name)?.text
  }

  /// The entry of a member's key, with its version; nil if the member or the key is unknown, or the
  /// key was deleted.
  public func entry(of key: String, member name: String) -> Entry? {
    runtime.driver.withState { $0.engine.entryInPlace(key, of: name.trimmed) }
  }

  /// The version of a member's state that this node holds; nil if it doesn't know the member.
  ///
  /// A write on that member returns a version. The write has reached this node once the result of
  /// this method is at least that version.
  public func stateVersion(ofMember name: String) -> Version? {
    runtime.inspectEngine { engine, _ in engine.version(of: name.trimmed) }
  }

  /// The number of members that the node knows, itself included.
  public var memberCount: Int { runtime.inspectEngine { engine, _ in engine.memberCount } }

  /// The number of live members that the node knows, itself included.
  public var liveMemberCount: Int { runtime.inspectEngine { engine, _ in engine.liveMemberCount } }

  /// A hash of everything that the node knows of all members.
  ///
  /// Nodes with the same fingerprint hold the same state.
  public var fingerprint: UInt64 { runtime.inspectEngine { engine, _ in engine.fingerprint } }
}
