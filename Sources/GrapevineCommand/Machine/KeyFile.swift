internal import Grapevine
internal import GrapevineCommandLine

#if Encryption
  internal import GrapevineCore
  internal import GrapevineEncryption

  /// The keys of a `--key-file`, which has one on each line; the first is used to encrypt.
  struct KeyFile: Sendable {
    /// The maximum number of bytes to read, in case the path is an endless device.
    private static let sizeLimit: Int = 65_536

    let path: String
    private let keys: [SealingKey]
    private let keyring: Keyring

    init(_ path: String) throws {
      // The error about a missing file would put the key into the log.
      guard (try? SealingKey(hexadecimal: path)) == nil else {
        throw CommandError("--key-file has a key, but needs the path of a file with the key")
      }
      self.path = path
      let bytes = try readBytes(path, atMost: Self.sizeLimit)
      let failure = "the key file “\(Argument(path))” can't be used"
      (keys, keyring) = try CommandError.explaining(failure) {
        let lines = try String(fileContent: bytes)
          .split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
          .map { line in String(line.prefix { $0 != "#" }).trimmed }
        var seen: Set<SealingKeyID> = []
        let keys = try zip(1..., lines)
          .filter { !$1.isEmpty }
          .map { number, text in
            try CommandError.explaining("line \(number)") { try SealingKey(hexadecimal: text) }
          }
          .filter { seen.insert($0.id).inserted }
        guard let first = keys.first else {
          throw CommandError("it has no key: openssl rand -hex 32 makes one")
        }
        return (keys, try Keyring(first, others: Array(keys.dropFirst())))
      }
    }

    var sealer: (any PacketSealer)? { keyring }

    /// Whether the file no longer has the node's keys.
    var hasChanged: Bool {
      let (ids, current) = ((try? KeyFile(path).keys.map(\.id)) ?? [], keyring.keys)
      return ids.first != current.primary || Set(ids) != Set(current.all)
    }

    /// Reads the file again; a bad file changes nothing.
    func reload() throws {
      do {
        let (wanted, old) = (try KeyFile(path).keys, keyring.keys)
        let obsolete = old.all.filter { !wanted.map(\.id).contains($0) }
        // This order keeps the keyring within its limit.
        for id in obsolete where id != old.primary { try keyring.remove(id) }
        for key in wanted {
          if !old.all.contains(key.id) { try keyring.add(key) }
          guard key.id == wanted[0].id else { continue }
          try keyring.use(key.id)
          if obsolete.contains(old.primary) { try keyring.remove(old.primary) }
        }
        Diagnostics.write("grapevine: reloaded the key file: \(keyring)\n", as: .info)
      } catch {
        throw CommandError("\(error); the node continues with the \(keyring)")
      }
    }
  }
#else
  /// Refuses a `--key-file`.
  struct KeyFile: Sendable {
    let path: String = ""
    let sealer: (any PacketSealer)? = nil
    let hasChanged: Bool = false

    init(_ path: String) throws {
      throw UsageError(
        "--key-file needs a build with encryption: "
          + "swift build -c release --static-swift-stdlib --traits Encryption --product grapevine"
      )
    }

    func reload() throws {}
  }
#endif
