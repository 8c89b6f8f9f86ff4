public import GrapevineCore

/// A typed key: a key's name together with the type of its values.
///
/// Each member has its own value for a key. ``Node/view(of:)`` shows the values of all members.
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

  /// Creates a key; its name is checked when you set it.
  public init(_ name: String) where Value: ClusterValue { self.init(name, codec: Codec()) }

  /// The key whose name is this key's name plus `suffix`, for use with ``Node/view(withPrefix:)``.
  public subscript(suffix: String) -> ClusterKey { ClusterKey(name + suffix, codec: codec) }
}

extension Node {
  /// Sets this node's value of `key`.
  ///
  /// With a `timeToLive` the node deletes the key after that time.
  ///
  /// - Returns: The version of the node's state after the change.
  /// - Throws: ``NodeError`` with the code `invalidValue`, `invalidChange`, `left`, `nameTaken` or
  ///   `closed`; nothing has changed then.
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
  /// - Throws: ``NodeError`` with the code `invalidChange`, `left`, `nameTaken` or `closed`.
  @discardableResult
  public func delete<Value>(_ key: ClusterKey<Value>) throws(NodeError) -> Version {
    try delete(key.name)
  }
}
