internal import Grapevine
internal import GrapevineCommandLine

#if Encryption
  internal import GrapevineEncryption
#endif

/// Loads the `--key-file`, which has one key per line.
///
/// The first key is used to encrypt.
enum KeyFile {
  /// The maximum number of bytes to read, in case the path is an endless device.
  private static let sizeLimit = 65_536

  static func sealer(from path: String) throws -> any PacketSealer {
    #if Encryption
      let bytes = try readBytes(path, atMost: sizeLimit)
      return try CommandError.explaining("the key file “\(Argument(path))” can't be used") {
        let lines = try TextEncoding.read(bytes)
          .split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        let keys = try zip(1..., lines.map { $0.prefix { $0 != "#" } })
          .filter { !$1.allSatisfy(\.isWhitespace) }
          .map { number, text in
            try CommandError.explaining("line \(number)") { try SealingKey(hexadecimal: text) }
          }
        guard let first = keys.first else {
          throw CommandError("it has no key: openssl rand -hex 32 makes one")
        }
        return try Keyring(first, others: Array(keys.dropFirst()))
      }
    #else
      throw UsageError(
        "--key-file needs a build with encryption: "
          + "swift build -c release --static-swift-stdlib --traits Encryption --product grapevine"
      )
    #endif
  }
}
