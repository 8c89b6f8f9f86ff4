public import GrapevineCore

/// A typed topic for broadcasts and sends: its name together with the type of its messages.
///
/// ```swift
/// let invalidations = ClusterTopic<String>("invalidate")
/// try node.receive(invalidations) { key, sender in print("\(sender.name) changed \(key)") }
/// try node.broadcast(invalidations, "user/7")
/// ```
public struct ClusterTopic<Value: Sendable>: Sendable {
  /// The topic's name.
  public let name: String
  fileprivate let codec: Codec<Value>

  package init(_ name: String, codec: Codec<Value>) {
    self.name = name
    self.codec = codec
  }

  /// Creates a topic; its name is checked when you use it.
  public init(_ name: String) where Value: ClusterValue { self.init(name, codec: Codec()) }
}

extension Node {
  /// Sends a value to all live members, this node included; it doesn't wait for the network.
  ///
  /// - Throws: ``NodeError`` with the code `queueFull`, `invalidValue`, `invalidMessage`, `left`,
  ///   `nameTaken` or `closed`. Then nothing was sent.
  public func broadcast<Value>(_ topic: ClusterTopic<Value>, _ value: Value) throws(NodeError) {
    try broadcast(topic.name, try topic.codec.encode(value, for: topic.name))
  }

  /// Broadcasts a value, waiting for queue capacity if this node sends faster than the cluster
  /// receives.
  ///
  /// - Throws: ``NodeError`` with the code `queueFull` after `timeout`, `invalidValue`,
  ///   `invalidMessage`, `left`, `nameTaken`, `closed` or `cancelled`. Then nothing was sent.
  public func broadcast<Value>(
    _ topic: ClusterTopic<Value>,
    _ value: Value,
    timeout: Duration
  ) async throws(NodeError) {
    let bytes = try topic.codec.encode(value, for: topic.name)
    try await broadcast(topic.name, bytes, timeout: timeout)
  }

  /// Sends a value to one member, and returns when a receiver in its program has accepted it.
  ///
  /// The call succeeds even if the receiver can't decode the value. To detect that, use a
  /// ``ClusterQuestion`` instead.
  ///
  /// - Throws: ``NodeError`` with the code `sendFailed`, whose cause is a
  ///   ``/GrapevineCore/ClusterMessage/Failure``; `unknownMember`, `queueFull`, `invalidValue`,
  ///   `invalidMessage`, `left`, `nameTaken`, `closed` or `cancelled`.
  public func send<Value>(
    _ topic: ClusterTopic<Value>,
    _ value: Value,
    to member: String,
    timeout: Duration = .seconds(10),
    whenFull: WhenFull = .wait
  ) async throws(NodeError) {
    let bytes = try topic.codec.encode(value, for: topic.name)
    try await send(topic.name, bytes, to: member, timeout: timeout, whenFull: whenFull)
  }

  /// Calls `handler` with each value on `topic` and its sender from now on, one value at a time.
  ///
  /// A message that doesn't decode is skipped and reported. `onMissed` gets the number of messages
  /// missing at that point in the sequence; without it, the node logs a warning.
  ///
  /// - Throws: ``NodeError`` with the code `invalidMessage` if the topic is empty or too long.
  @discardableResult
  public func receive<Value>(
    _ topic: ClusterTopic<Value>,
    _ handler: @escaping @Sendable (Value, _ sender: MemberID) async -> Void,
    onMissed: (@Sendable (_ count: Int) async -> Void)? = nil
  ) throws(NodeError) -> WatchToken {
    let decoder = ReportingDecoder(topic.codec, hub: hub)
    let decoding: @Sendable (ClusterMessage) async -> Void = { message in
      guard case .success(let value) = Result(catching: { try decoder.decode(message) }) else {
        return
      }
      await handler(value, message.sender)
    }
    return try receive(topic.name, decoding, onMissed: onMissed)
  }
}
