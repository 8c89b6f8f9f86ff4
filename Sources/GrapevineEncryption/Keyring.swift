#if Encryption
  public import Grapevine
  internal import GrapevineTransport

  /// The encryption keys of a cluster: the primary key encrypts, and every key decrypts.
  ///
  /// To replace a key, call ``add(_:)`` on all nodes, then ``use(_:)`` on all nodes, then
  /// ``remove(_:)`` for the old key on all nodes. `Member.sealing` shows which keys each member has
  /// and which one it uses, so you can tell when a step is complete.
  ///
  /// You may change a keyring from any thread, and several nodes may share one. Its descriptions
  /// and errors show IDs, never keys.
  public final class Keyring: PacketSealer {
    /// The maximum number of keys in a keyring.
    public static let limit = 16

    private let state: Locked<State>

    private struct State {
      var keys: [SealingKey]
      var primary: SealingKeyID
      var observers: [(number: Int, body: @Sendable () -> Bool)] = []
      var nextObserver = 0

      var all: SealingKeys { SealingKeys(primary: primary, all: keys.map(\.id)) }
    }

    /// Creates a keyring that encrypts with `primary` and decrypts with `primary` and `others`.
    ///
    /// - Throws: ``KeyringError`` with `duplicate` if two keys have the same ID, or with
    ///   `tooManyKeys` if there are more than ``limit`` keys.
    public init(_ primary: SealingKey, others: [SealingKey] = []) throws(KeyringError) {
      state = Locked(State(keys: [primary], primary: primary.id))
      for key in others { try add(key) }
    }

    /// The IDs of the keys.
    public var keys: SealingKeys { state.withLock { $0.all } }
  }

  extension Keyring {
    /// Adds a key, which the nodes can use to decrypt from then on.
    ///
    /// - Throws: ``KeyringError`` with `duplicate` if the keyring already has this key's ID, or
    ///   with `tooManyKeys` if the keyring is full. In both cases the keyring is unchanged.
    public func add(_ key: SealingKey) throws(KeyringError) {
      try change { (state) throws(KeyringError) in
        guard !state.keys.contains(where: { $0.id == key.id }) else { throw .duplicate(key.id) }
        guard state.keys.count < Self.limit else { throw .tooManyKeys(limit: Self.limit) }
        state.keys.append(key)
      }
    }

    /// Makes the key with this ID the primary key, which the nodes use to encrypt.
    ///
    /// - Throws: ``KeyringError`` with `unknown` if no key has this ID; nothing changes then.
    public func use(_ id: SealingKeyID) throws(KeyringError) {
      try change { (state) throws(KeyringError) in
        guard state.keys.contains(where: { $0.id == id }) else { throw .unknown(id) }
        state.primary = id
      }
    }

    /// Removes the key with this ID.
    ///
    /// From then on, nodes refuse packets that were encrypted with this key. An open stream that
    /// uses the key is closed the next time it sends or receives.
    ///
    /// - Throws: ``KeyringError`` with `unknown` if no key has this ID, or with `isPrimary` if the
    ///   key is the primary key. In both cases the keyring is unchanged.
    public func remove(_ id: SealingKeyID) throws(KeyringError) {
      try change { (state) throws(KeyringError) in
        guard let index = state.keys.firstIndex(where: { $0.id == id }) else { throw .unknown(id) }
        guard state.primary != id else { throw .isPrimary(id) }
        state.keys.remove(at: index)
      }
    }

    /// Runs `body` under the lock, then notifies the observers if the keys changed.
    private func change(_ body: (inout State) throws(KeyringError) -> Void) throws(KeyringError) {
      let observers = try state.withLock { (state) throws(KeyringError) in
        let before = state.all
        try body(&state)
        return state.all == before ? [] : state.observers
      }
      let ended = observers.filter { !$0.body() }.map(\.number)
      guard !ended.isEmpty else { return }
      state.withLock { state in state.observers.removeAll { ended.contains($0.number) } }
    }

    /// Calls `body` after each change, on the thread that made the change, until `body` returns
    /// false.
    public func observeKeys(_ body: @escaping @Sendable () -> Bool) {
      state.withLock { state in
        state.observers.append((state.nextObserver, body))
        state.nextObserver += 1
      }
    }

    /// Derives a cipher from a key by HKDF-SHA256; nil if there is no such key.
    public func makeCipher(for key: SealingKeyID, context: [UInt8]) -> (any PacketCipher)? {
      let found = state.withLock { state in state.keys.first { $0.id == key } }
      return found?.makeCipher(context: context)
    }
  }

  extension Keyring: CustomStringConvertible, CustomDebugStringConvertible, CustomReflectable {
    /// The IDs of all keys and of the primary one.
    public var description: String {
      let keys = keys
      return "keys \(keys.all), primary \(keys.primary)"
    }

    /// The same as `description`.
    public var debugDescription: String { description }

    /// A mirror that shows IDs only.
    public var customMirror: Mirror {
      let keys = keys
      return Mirror(self, children: ["primary": keys.primary, "all": keys.all])
    }
  }
#endif
