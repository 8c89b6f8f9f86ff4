public import GrapevineCore

/// A typed topic for `broadcast` and `send`: a name together with the type of its messages.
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

  /// Creates a topic whose messages are `()`.
  public init(_ name: String) where Value == Void { self.init(name, codec: .empty) }
}

extension Node {
  /// Sends a value to all live members, this node included; it doesn't wait for the network.
  ///
  /// - Throws: ``NodeError``, in which case nothing was sent. The code is one of these:
  ///   - `queueFull` if this node sends faster than the cluster receives.
  ///   - `invalidValue` if the value can't be encoded.
  ///   - `invalidMessage` if the topic is empty or too long, or the encoded value is too large.
  ///   - `left`, `nameTaken` or `closed` if the node has left, lost its name or been closed.
  public func broadcast<Value>(_ topic: ClusterTopic<Value>, _ value: Value) throws(NodeError) {
    try broadcast(topic.name, try topic.codec.encode(value, for: topic.name))
  }

  /// Broadcasts a value, waiting for queue capacity if this node sends faster than the cluster
  /// receives.
  ///
  /// - Throws: ``NodeError``, in which case nothing was sent. The code is one of these:
  ///   - `queueFull` if the queue is still full after `timeout`.
  ///   - `invalidValue` if the value can't be encoded.
  ///   - `invalidMessage` if the topic is empty or too long, or the encoded value is too large.
  ///   - `left`, `nameTaken` or `closed` if the node has left, lost its name or been closed.
  ///   - `cancelled` if the task is cancelled.
  public func broadcast<Value>(
    _ topic: ClusterTopic<Value>,
    _ value: Value,
    timeout: Duration
  ) async throws(NodeError) {
    let bytes = try topic.codec.encode(value, for: topic.name)
    try await broadcast(topic.name, bytes, timeout: timeout)
  }

  /// Sends a value to one member, and returns once a receiver on that member has accepted it.
  ///
  /// The call fails with the reason `handlerFailed` if no receiver can decode the value.
  ///
  /// - Throws: ``NodeError`` with one of these codes:
  ///   - `sendFailed` if the member didn't accept the message. The cause is a
  ///     ``/GrapevineCore/ClusterMessage/Failure``.
  ///   - `unknownMember` if the node knows no member with this name.
  ///   - `queueFull` if the send queue is full and `whenFull` is `.fail`, or if the queue stays
  ///     full until the timeout.
  ///   - `invalidValue` if the value can't be encoded.
  ///   - `invalidMessage` if the topic is empty or too long, or the encoded value is too large.
  ///   - `left`, `nameTaken` or `closed` if the node has left, lost its name or been closed.
  ///   - `cancelled` if the task is cancelled.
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

  /// Calls `handler` with each new value on `topic` and the value's sender, one value at a time.
  ///
  /// A message that can't be decoded is skipped, and reported in the log and the metrics. If it
  /// came from a `send`, that call fails.
  ///
  /// If messages were missed, `onMissed` is called in their place with their number. If `onMissed`
  /// is nil, the node logs a warning instead.
  ///
  /// - Throws: ``NodeError`` with the code `invalidMessage` if the topic is empty or too long.
  @discardableResult
  public func receive<Value>(
    _ topic: ClusterTopic<Value>,
    _ handler: @escaping @Sendable (Value, _ sender: MemberID) async -> Void,
    onMissed: (@Sendable (_ count: Int) async -> Void)? = nil
  ) throws(NodeError) -> WatchToken {
    let (decoder, router) = (ReportingDecoder(topic.codec, hub: hub), hub.messages)
    let check: Listener.Check = { send in
      Task.detached {
        let result = Result { try decoder.decodeQuietly(send.call.message.payload) }
        router.settle(send, refusal: result.refusal)
      }
    }
    return try receive(topic.name, check: check, onMissed: onMissed) { message, send in
      let result = Result { try decoder.decode(message) }
      if let send { router.settle(send, refusal: result.refusal) }
      if case .success(let value) = result { await handler(value, message.sender) }
      return result.refusal ?? .accepted
    }
  }
}

extension Result {
  /// The refusal of a `send` whose decoding has this result.
  fileprivate var refusal: CallResponse? {
    if case .failure(let error) = self { .failure(error) } else { nil }
  }
}
