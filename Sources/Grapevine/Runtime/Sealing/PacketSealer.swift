public import GrapevineCore

/// The keys with which nodes encrypt and authenticate their packets and streams.
///
/// The trait `Encryption` adds `Keyring`, which is all that most programs need. To use another
/// cipher or key store, write your own sealer. A sealer derives a cipher for each context. The node
/// handles everything else, such as nonces and replay protection.
///
/// Several nodes can share a sealer. Nodes call the sealer on any thread and while they hold locks,
/// so its methods must neither block nor call a node.
public protocol PacketSealer: Sendable {
  /// The current keys, which are never empty; observers are called after every change.
  var keys: SealingKeys { get }

  /// Derives a cipher from a key for one context; nil if there is no such key.
  ///
  /// Different contexts must give independent keys, as HKDF does with the context as its `info`.
  /// Only one sender encrypts in a context.
  func makeCipher(for key: SealingKeyID, context: [UInt8]) -> (any PacketCipher)?

  /// Calls `body` after each change of ``keys``, until `body` returns false.
  ///
  /// The sealer must not hold any lock while it calls `body`.
  func observeKeys(_ body: @escaping @Sendable () -> Bool)
}

/// The current keys of a ``PacketSealer``.
public struct SealingKeys: Sendable, Hashable {
  /// The key that encrypts.
  public let primary: SealingKeyID
  /// The keys that decrypt, including the primary one.
  public let all: [SealingKeyID]

  /// Creates a list of keys.
  ///
  /// - Precondition: `primary` is one of `all`.
  public init(primary: SealingKeyID, all: [SealingKeyID]) {
    precondition(all.contains(primary), "the primary key \(primary) is none of \(all)")
    self.primary = primary
    self.all = all
  }
}

/// An authenticated cipher (AEAD) with its key.
///
/// Its tag has ``tagSize`` bytes. Several threads use it at the same time.
public protocol PacketCipher: Sendable {
  /// Encrypts `plain`, and appends the ciphertext followed by the tag to `bytes`.
  ///
  /// The ciphertext has the same size as `plain`. The tag also authenticates `head`. The node never
  /// passes the same `number` to a cipher twice.
  ///
  /// - Returns: False if encryption failed, in which case nothing is sent.
  func seal(
    _ plain: Span<UInt8>,
    number: UInt64,
    authenticating head: Span<UInt8>,
    into bytes: inout [UInt8]
  ) -> Bool

  /// Decrypts `sealed`, which ends with the tag, and appends the plaintext to `bytes`.
  ///
  /// - Returns: False if the tag is invalid, in which case nothing is appended.
  func open(
    _ sealed: Span<UInt8>,
    number: UInt64,
    authenticating head: Span<UInt8>,
    into bytes: inout [UInt8]
  ) -> Bool
}

extension PacketCipher {
  /// The size of a tag in bytes.
  public static var tagSize: Int { Seal.tagSize }
}
