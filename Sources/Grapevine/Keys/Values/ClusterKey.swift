public import GrapevineCore

/// A typed key: a key's name together with the type of its values.
///
/// Each member has its own value for a key. ``Node/view(of:among:)`` shows all members' values.
///
/// ```swift
/// let load = ClusterKey<Double>("load")
/// try node.set(load, 0.5)
/// ```
public struct ClusterKey<Value: Sendable>: Sendable {
  /// The key's name.
  public let name: String
  let codec: Codec<Value>

  package init(_ name: String, codec: Codec<Value>) {
    self.name = name
    self.codec = codec
  }

  /// Creates a key; the name is validated when you set a value.
  public init(_ name: String) where Value: ClusterValue { self.init(name, codec: Codec()) }

  /// Creates a key without a value, which a member either has or lacks.
  public init(_ name: String) where Value == Void { self.init(name, codec: .empty) }

  /// The key whose name is this key's name plus `suffix`, for use in a view of a prefix.
  public subscript(suffix: String) -> ClusterKey { ClusterKey(name + suffix, codec: codec) }
}

extension Node {
  /// Sets this node's value of `key`.
  ///
  /// With a `timeToLive` the node deletes the key after that time.
  ///
  /// - Returns: The version of the node's state after the change.
  /// - Throws: ``NodeError``, in which case nothing has changed. The code is one of these:
  ///   - `invalidValue` if the value can't be encoded.
  ///   - `invalidChange` if the key or value is invalid or exceeds a limit.
  ///   - `left`, `nameTaken` or `closed` if the node has left, lost its name or been closed.
  @discardableResult
  public func set<Value>(
    _ key: ClusterKey<Value>,
    _ value: Value,
    timeToLive: Duration? = nil
  ) throws(NodeError) -> Version {
    try set(key.name, try key.codec.encode(value, for: key.name), timeToLive: timeToLive)
  }

  /// Deletes this node's value of `key`, if it has one.
  ///
  /// - Returns: The version of the node's state after the change.
  /// - Throws: ``NodeError`` with one of these codes:
  ///   - `invalidChange` if the key is invalid.
  ///   - `left`, `nameTaken` or `closed` if the node has left, lost its name or been closed.
  @discardableResult
  public func delete<Value>(_ key: ClusterKey<Value>) throws(NodeError) -> Version {
    try delete(key.name)
  }
}

extension Change {
  /// Sets a typed key, permanently or until `timeToLive` has passed.
  ///
  /// - Throws: `NodeError` with the code `invalidValue` if the value can't be encoded.
  public static func set<Value>(
    _ key: ClusterKey<Value>,
    to value: Value,
    timeToLive: Duration? = nil
  ) throws(NodeError) -> Change {
    .set(key: key.name, value: try key.codec.encode(value, for: key.name), timeToLive: timeToLive)
  }

  /// Deletes a typed key.
  public static func delete<Value>(_ key: ClusterKey<Value>) -> Change { .delete(key: key.name) }
}
