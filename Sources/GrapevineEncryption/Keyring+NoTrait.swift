#if !Encryption
  public import Grapevine

  // Unavailable stubs for builds without the trait, so that the compiler's error names the trait.
  // They cover the API that a program needs to create keys and keyrings.

  /// The encryption keys of a cluster; needs the package trait `Encryption`.
  @available(
    *,
    unavailable,
    message: """
      enable the trait "Encryption" where your Package.swift names grapevine: \
      .package(…, traits: ["Encryption"])
      """
  )
  public struct Keyring: PacketSealer {
    /// A stub with the signature of the real initializer.
    public init(_ primary: SealingKey, others: [SealingKey] = []) throws {}

    /// Never called.
    public var keys: SealingKeys { preconditionFailure("the trait is off") }

    /// Never called.
    public func makeCipher(for key: SealingKeyID, context: [UInt8]) -> (any PacketCipher)? { nil }

    /// Never called.
    public func observeKeys(_ body: @escaping @Sendable () -> Bool) {}
  }

  /// A secret that all nodes of a cluster share; needs the package trait `Encryption`.
  @available(
    *,
    unavailable,
    message: """
      enable the trait "Encryption" where your Package.swift names grapevine: \
      .package(…, traits: ["Encryption"])
      """
  )
  public struct SealingKey: Sendable {
    /// The algorithm that encrypts and authenticates.
    public enum Algorithm: Sendable {
      /// Faster on processors with instructions for AES.
      case aes256GCM
      /// Faster on other processors.
      case chaCha20Poly1305
    }

    /// A stub with the signature of the real initializer.
    public init(bytes: some Collection<UInt8>, algorithm: Algorithm = .aes256GCM) throws {}

    /// A stub with the signature of the real initializer.
    public init(hexadecimal text: some StringProtocol, algorithm: Algorithm = .aes256GCM) throws {}

    /// Never called.
    public static func random(algorithm: Algorithm = .aes256GCM) -> SealingKey {
      preconditionFailure("the trait is off")
    }
  }

  /// Why a key can't be created; needs the package trait `Encryption`.
  @available(
    *,
    unavailable,
    message: """
      enable the trait "Encryption" where your Package.swift names grapevine: \
      .package(…, traits: ["Encryption"])
      """
  )
  public enum KeyringError: Error {}
#endif
