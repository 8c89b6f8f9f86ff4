#if Encryption
  public import Grapevine

  /// Why a key can't be created or a keyring can't be changed.
  ///
  /// An error never reveals the key's secret.
  public enum KeyringError: Error, Hashable, Sendable {
    /// The key does not have ``SealingKey/size`` bytes; the value is its actual size.
    case wrongSize(Int)
    /// The text is not made of pairs of hexadecimal digits.
    case notHexadecimal
    /// The keyring already has a key with this ID.
    case duplicate(SealingKeyID)
    /// The keyring has no key with this ID.
    case unknown(SealingKeyID)
    /// The key is the primary key; make another key primary before you remove it.
    case isPrimary(SealingKeyID)
    /// The keyring is full.
    case tooManyKeys(limit: Int)
  }

  extension KeyringError: CustomStringConvertible {
    /// The error as a sentence that says what to do.
    public var description: String {
      switch self {
      case .wrongSize(let size):
        "the key has \(size) bytes: it must have \(SealingKey.size)"
      case .notHexadecimal:
        "the key's text must be \(2 * SealingKey.size) hexadecimal digits"
      case .duplicate(let id): "the ring has the key \(id) already"
      case .unknown(let id): "the ring has no key \(id): it must be added first"
      case .isPrimary(let id):
        "the key \(id) is the one in use: another must be added and used before it is removed"
      case .tooManyKeys(let limit):
        "the ring has \(limit) keys, as many as it can: one must be removed first"
      }
    }
  }
#endif
