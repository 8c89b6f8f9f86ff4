/// A typed view of the values of a key, or of all keys with a prefix, across the available members.
///
/// By default, a member is available if it is live and isn't about to leave. This node counts too.
/// Read ``current`` whenever you need the values, or loop over the view to follow changes:
///
/// ```swift
/// let servers = node.view(of: ClusterKey<String>("service/web"))
/// print(servers.current.randomElement()?.value ?? "no server")
/// for await snapshot in servers { print(snapshot.values) }
/// ```
///
/// A loop gets the current snapshot first, and then a new one after each change. A slow loop skips
/// to the latest snapshot. A loop ends when the node is closed or loses its name, or when its task
/// is cancelled. Any number of loops can share a view.
///
/// Create a view once and keep it. The first read decodes all values, and later reads decode only
/// the values that have changed. A value that can't be decoded is left out, and reported in the log
/// and the metrics.
public struct LiveView<Value: Sendable>: AsyncSequence, Sendable {
  fileprivate let source: ViewSource<Value>

  /// The items that the node currently knows, including its own latest changes.
  ///
  /// - Complexity: O(1), and O(log n) for each item that has changed since the last read.
  public var current: Snapshot { source.current }

  /// Creates an iterator that starts with the current snapshot.
  public func makeAsyncIterator() -> Iterator { Iterator(source: source) }

  /// An iterator over the snapshots.
  public struct Iterator: AsyncIteratorProtocol {
    private let source: ViewSource<Value>
    private var last: Snapshot?

    fileprivate init(source: ViewSource<Value>) { self.source = source }

    /// The next snapshot; nil once the sequence has ended or the task is cancelled.
    public mutating func next(
      isolation actor: isolated (any Actor)? = #isolation
    ) async -> Snapshot? {
      guard let next = await source.next(after: last, isolation: actor) else { return nil }
      last = next
      return next
    }
  }
}

/// The members whose keys a view includes.
public enum ViewMembers: Sendable, Hashable {
  /// The live members that aren't about to leave; these should get new work.
  case staying
  /// All live members; those that are about to leave may still have connected users.
  case live
}

extension Node {
  /// A view of the value that each member has for `key`.
  public func view<Value>(of key: ClusterKey<Value>, among members: ViewMembers = .staying)
    -> LiveView<Value>
  {
    LiveView(source: ViewSource(.key(key.name), of: members, codec: key.codec, node: self))
  }

  /// A view of all keys whose names start with the name of `prefix`; item keys omit the prefix.
  ///
  /// ```swift
  /// let users = ClusterKey<String>("user/")
  /// let online = node.view(withPrefix: users)
  /// try node.set(users["bob"], "away")
  /// print(online.current["bob"].first?.member.name ?? "bob is offline")
  /// ```
  public func view<Value>(
    withPrefix prefix: ClusterKey<Value>,
    among members: ViewMembers = .staying
  ) -> LiveView<Value> {
    LiveView(source: ViewSource(.prefix(prefix.name), of: members, codec: prefix.codec, node: self))
  }
}
