#if Etcd
  import GRPCCore

  /// A key in etcd.
  typealias Key = [UInt8]

  /// A request to etcd's v3 API, together with the decoder for its response.
  ///
  /// The field numbers come from etcd's `rpc.proto` and `kv.proto`, and appear only in this file.
  struct Request<Response: Sendable>: Sendable {
    let method: MethodDescriptor
    let message: Message
    let read: @Sendable (Message) throws -> Response

    private init(
      _ service: String,
      _ method: String,
      _ message: Message,
      read: @escaping @Sendable (Message) throws -> Response
    ) {
      self.method = MethodDescriptor(
        fullyQualifiedService: "etcdserverpb." + service,
        method: method
      )
      self.message = message
      self.read = read
    }
  }

  extension MethodDescriptor {
    /// Whether the method is a bidirectional stream; the store still sends only one request.
    var isBidirectional: Bool { method == "Watch" || method == "LeaseKeepAlive" }
  }

  // MARK: Users and leases

  extension Request {
    /// Logs in and returns an auth token.
    static func authenticate(_ credentials: EtcdLockStore.Credentials) -> Self
    where Response == String {
      let (user, password) = (Array(credentials.user.utf8), Array(credentials.password().utf8))
      return Self("Auth", "Authenticate", [1: .bytes(user), 2: .bytes(password)]) { $0.text(2) }
    }

    /// Fails unless the user may read and write under `prefix`.
    ///
    /// etcd checks permissions for both branches of a transaction, so the operations go in the
    /// `else` branch, which never runs.
    static func checkAccess(to prefix: Key) -> Self where Response == Void {
      Self("KV", "Txn", [Txn.else: .getOldest(under: prefix), Txn.else: .put(prefix, lease: 0)]) {
        _ in
      }
    }

    /// Returns a new lease that lasts at least `duration`.
    static func grantLease(for duration: Duration) -> Self
    where Response == (id: UInt64, duration: Duration) {
      let seconds = UInt64(duration.components.seconds)
      return Self("Lease", "LeaseGrant", [1: .integer(seconds)]) { response in
        let (id, granted) = (response.integer(2), response.integer(3))
        guard id != 0, granted >= seconds else { throw Message.malformed }
        return (id, .seconds(Int64(clamping: granted)))
      }
    }

    /// Renews the lease, and returns the Raft term in which etcd received the request.
    ///
    /// The response is nil if the lease has ended.
    static func renewLease(_ id: UInt64) -> Self where Response == UInt64? {
      Self("Lease", "LeaseKeepAlive", [1: .integer(id)]) { response in
        let secondsLeft = Int64(bitPattern: response.integer(3))
        return secondsLeft > 0 ? try response.raftTerm : nil
      }
    }

    /// Returns the current Raft term, confirmed by a quorum through a linearizable read of `key`.
    static func currentTerm(reading key: Key) -> Self where Response == UInt64 {
      Self("KV", "Range", [1: .bytes(key)]) { try $0.raftTerm }
    }

    static func revokeLease(_ id: UInt64) -> Self where Response == Void {
      Self("Lease", "LeaseRevoke", [1: .integer(id)]) { _ in }
    }
  }

  // MARK: Queues

  /// The position of a key in its queue.
  struct Position {
    /// The revision that created the key.
    let revision: UInt64
    let isFirst: Bool
  }

  enum EnqueueResult {
    case queued(Position)
    /// Nothing was written, because the barrier key's version has changed to `barrierVersion`.
    case refused(barrierVersion: UInt64)
  }

  extension Request {
    /// Writes `key` if `barrier` has `version`.
    ///
    /// Writing the same key again doesn't change its position in the queue.
    static func enqueue(
      _ key: Key,
      in queue: Key,
      lease: UInt64,
      if barrier: Key,
      has version: UInt64
    ) -> Self
    where Response == EnqueueResult {
      let transaction: Message = [
        Txn.if: .message([3: .bytes(barrier), 4: .integer(version)]),
        Txn.then: .put(key, lease: lease),
        Txn.then: .get(key),
        Txn.then: .getOldest(under: queue),
        Txn.else: .get(barrier),
      ]
      return Self("KV", "Txn", transaction) { response in
        guard response.hasSucceeded else {
          return .refused(barrierVersion: try response.entries.first?.version ?? 0)
        }
        guard let position = try response.position else { throw Message.malformed }
        return .queued(position)
      }
    }

    /// Reads the position of `key` in `queue`; nil if the key doesn't exist.
    static func position(of key: Key, in queue: Key) -> Self where Response == Position? {
      Self("KV", "Txn", [Txn.then: .get(key), Txn.then: .getOldest(under: queue)]) {
        try $0.position
      }
    }

    static func delete(_ key: Key) -> Self where Response == Void {
      Self("KV", "Txn", [Txn.then: .delete(key)]) { _ in }
    }

    /// Deletes `key`, and increments the version of `barrier`.
    static func delete(_ key: Key, raising barrier: Key, lease: UInt64) -> Self
    where Response == Void {
      Self("KV", "Txn", [Txn.then: .delete(key), Txn.then: .put(barrier, lease: lease)]) { _ in }
    }
  }

  // MARK: Watches

  enum WatchEvent {
    case started
    case deleted([Key])
  }

  extension Request {
    /// Streams the deletions under `prefix` from now on.
    static func watchDeletions(under prefix: Key) -> Self where Response == WatchEvent {
      let noPuts = Message.Value.integer(0)
      let creation: Message = [1: .bytes(prefix), 2: .end(of: prefix), 5: noPuts]
      return Self("Watch", "Watch", [1: .message(creation)]) { response in
        let (isCreated, isCancelled) = (response.integer(3) != 0, response.integer(4) != 0)
        guard !isCancelled else {
          // etcd 3.4 reports a watch with an expired token as a permission error.
          let code: RPCError.Code = isCreated ? .unauthenticated : .aborted
          throw RPCError(code: code, message: "etcd cancelled the watch: \(response.text(6))")
        }
        return isCreated
          ? .started : .deleted(try response.messages(11).map { try $0.message(2).key })
      }
    }
  }

  // MARK: Parts of messages

  /// The fields of a `TxnRequest`.
  private enum Txn {
    static let `if`: UInt64 = 1
    static let then: UInt64 = 2
    static let `else`: UInt64 = 3
  }

  extension Message.Value {
    fileprivate static func get(_ key: Key) -> Self { .message([1: .message([1: .bytes(key)])]) }

    fileprivate static func getOldest(under prefix: Key) -> Self {
      let (limit, ascending, byCreation) = (integer(1), integer(1), integer(2))
      let range: Message = [
        1: .bytes(prefix), 2: .end(of: prefix), 3: limit, 5: ascending, 6: byCreation,
      ]
      return .message([1: .message(range)])
    }

    fileprivate static func put(_ key: Key, lease: UInt64) -> Self {
      .message([2: .message([1: .bytes(key), 3: .integer(lease)])])
    }

    fileprivate static func delete(_ key: Key) -> Self { .message([3: .message([1: .bytes(key)])]) }

    /// Returns the exclusive end of the key range for `prefix`, whose last byte must be ASCII.
    fileprivate static func end(of prefix: Key) -> Self {
      .bytes(prefix.dropLast() + prefix.suffix(1).map { $0 + 1 })
    }
  }

  extension Message {
    fileprivate var raftTerm: UInt64 { get throws { try message(1).integer(4) } }

    // Fields of a `KeyValue`.
    fileprivate var key: [UInt8] { bytes(1) }
    fileprivate var createRevision: UInt64 { integer(2) }
    fileprivate var version: UInt64 { integer(4) }

    // Fields of a `TxnResponse`.
    fileprivate var hasSucceeded: Bool { integer(2) != 0 }
    fileprivate var entries: [Message] {
      get throws { try messages(3).flatMap { try $0.message(1).messages(2) } }
    }

    /// The position, decoded from a transaction that read a key and then the oldest key in its
    /// queue.
    fileprivate var position: Position? {
      get throws {
        let entries = try entries
        guard entries.count == 2 else { return nil }
        return Position(
          revision: entries[0].createRevision,
          isFirst: entries[0].key == entries[1].key
        )
      }
    }
  }
#endif
