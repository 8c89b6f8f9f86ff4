#if Encryption
  internal import Crypto
  public import Grapevine

  /// A 32-byte secret that all nodes of a cluster share, together with its encryption algorithm.
  ///
  /// ```swift
  /// let key = try SealingKey(hexadecimal: secret)  // from `openssl rand -hex 32`
  /// ```
  ///
  /// The key's ID is derived from the secret, so the ID is the same on all nodes.
  public struct SealingKey: Sendable {
    /// The size of a key in bytes.
    public static let size = 32

    /// The algorithm that encrypts and authenticates.
    public enum Algorithm: String, Sendable, Hashable, CaseIterable {
      /// Faster on processors with instructions for AES.
      case aes256GCM = "AES-256-GCM"
      /// Faster on other processors.
      case chaCha20Poly1305 = "ChaCha20-Poly1305"
    }

    /// The ID by which nodes refer to the key.
    public let id: SealingKeyID
    /// The algorithm; the same bytes with a different algorithm are a different key.
    public let algorithm: Algorithm
    /// The HKDF root that all cipher keys are derived from; the original bytes are not stored.
    private let root: SymmetricKey

    /// Creates a key from random bytes, such as the output of `openssl rand 32`.
    ///
    /// - Throws: ``KeyringError`` with `wrongSize` unless there are exactly 32 bytes.
    public init(
      bytes: some Collection<UInt8>,
      algorithm: Algorithm = .aes256GCM
    ) throws(KeyringError) {
      guard bytes.count == Self.size else { throw .wrongSize(bytes.count) }
      self.init(SymmetricKey(data: Array(bytes)), algorithm)
    }

    /// Creates a key from 64 hexadecimal digits, such as the output of `openssl rand -hex 32`.
    ///
    /// White space before and after the digits is ignored.
    ///
    /// - Throws: ``KeyringError`` with `notHexadecimal` if the text isn't made of pairs of
    ///   hexadecimal digits, or with `wrongSize` if the digits don't make 32 bytes.
    public init(
      hexadecimal text: some StringProtocol,
      algorithm: Algorithm = .aes256GCM
    ) throws(KeyringError) {
      var bytes: [UInt8] = []
      var upper: UInt8?
      let isBlank = { (character: Character) in character.isASCII && character.isWhitespace }
      let end = text.lastIndex { !isBlank($0) }.map(text.index(after:)) ?? text.startIndex
      for character in text[..<end].drop(while: isBlank) {
        guard character.isASCII, let digit = character.hexDigitValue.map(UInt8.init) else {
          throw .notHexadecimal
        }
        if let first = upper.take() { bytes.append(first << 4 | digit) } else { upper = digit }
      }
      guard upper == nil else { throw .notHexadecimal }
      try self.init(bytes: bytes, algorithm: algorithm)
    }

    /// Creates a random key from the system's secure source.
    public static func random(algorithm: Algorithm = .aes256GCM) -> SealingKey {
      SealingKey(SymmetricKey(size: .bits256), algorithm)
    }

    private init(_ secret: SymmetricKey, _ algorithm: Algorithm) {
      self.algorithm = algorithm
      root = SymmetricKey(data: HKDF<SHA256>.extract(inputKeyMaterial: secret, salt: [UInt8]()))
      let number = Self.derive(root, algorithm, "number", [], size: 4)
      id = SealingKeyID(
        rawValue: number.withUnsafeBytes { UInt32(littleEndian: $0.loadUnaligned(as: UInt32.self)) }
      )
    }

    private static func derive(
      _ root: SymmetricKey,
      _ algorithm: Algorithm,
      _ use: String,
      _ context: [UInt8],
      size: Int
    ) -> SymmetricKey {
      // Neither string contains a zero byte, so different uses never produce the same `info`.
      let info = Array(algorithm.rawValue.utf8) + [0] + Array(use.utf8) + [0] + context
      return HKDF<SHA256>.expand(pseudoRandomKey: root, info: info, outputByteCount: size)
    }

    func makeCipher(context: [UInt8]) -> any PacketCipher {
      let key = Self.derive(root, algorithm, "cipher", context, size: Self.size)
      return switch algorithm {
      case .aes256GCM: AESCipher(key: key)
      case .chaCha20Poly1305: ChaChaCipher(key: key)
      }
    }
  }

  extension SealingKey: Hashable {
    /// Whether both are the same key.
    public static func == (first: SealingKey, second: SealingKey) -> Bool {
      first.root == second.root && first.algorithm == second.algorithm
    }

    /// Hashes the key's ID.
    public func hash(into hasher: inout Hasher) {
      hasher.combine(id)
    }
  }

  extension SealingKey: CustomStringConvertible, CustomDebugStringConvertible, CustomReflectable {
    /// The algorithm and the ID.
    public var description: String { "\(algorithm.rawValue) key \(id)" }

    /// The same as `description`.
    public var debugDescription: String { description }

    /// A mirror that shows the algorithm and the ID only.
    public var customMirror: Mirror {
      Mirror(self, children: ["id": id, "algorithm": algorithm])
    }
  }
#endif
