/// What a program knows about the requests of its sharded service.
///
/// ```swift
/// let handling = RequestHandling<String>(concurrencyLimit: 20, onlyReads: { $0 == "balance" })
/// ```
///
/// Pass it to ``Node/serve(_:handling:majorityOf:drain:store:load:answer:unload:)``.
public struct RequestHandling<Request: Sendable>: Sendable {
  /// The most requests that a server runs at once, such as the size of its connection pool.
  ///
  /// The others wait in the node's queue, which drops them when they expire. A handler doesn't
  /// count while it waits for a `send` or an `ask`, or if it ``onlyWaits``. Nil means no limit.
  public var concurrencyLimit: Int?

  /// Whether a key's requests run one at a time, in the order of their arrival; true by default.
  ///
  /// A handler can still ask its own key, also through other keys. That request runs while the
  /// handler waits for it. A request from a new `Task` waits until the handler has returned.
  public var ordersKeys: Bool

  /// Returns whether a request's handler changes nothing and only waits, as a long poll does.
  ///
  /// Such a handler is cancelled at its caller's timeout, and its shard stays loaded. It doesn't
  /// hold up its key's later requests. When the shard moves, the handler is cancelled, and
  /// the request starts again on the next holder.
  public var onlyWaits: @Sendable (Request) -> Bool

  /// Returns whether a request's handler changes nothing, and so may run beside others like it.
  ///
  /// It still waits for its key's earlier writes, and later writes wait for it. It is cancelled at
  /// its caller's timeout, and its shard stays loaded.
  public var onlyReads: @Sendable (Request) -> Bool

  /// Creates the settings.
  public init(
    concurrencyLimit: Int? = nil,
    ordersKeys: Bool = true,
    onlyWaits: @escaping @Sendable (Request) -> Bool = { _ in false },
    onlyReads: @escaping @Sendable (Request) -> Bool = { _ in false }
  ) {
    self.concurrencyLimit = concurrencyLimit
    self.ordersKeys = ordersKeys
    self.onlyWaits = onlyWaits
    self.onlyReads = onlyReads
  }

  func validate() throws(NodeError) {
    guard let concurrencyLimit, concurrencyLimit < 1 else { return }
    throw NodeError(
      .invalidChange,
      value: "concurrencyLimit: \(concurrencyLimit)",
      reason: "pass at least 1, or nil for no limit"
    )
  }
}
