#if Etcd
  /// The names of a store's keys in etcd.
  ///
  /// A claim's key is `PREFIX/KEY#LEASE-NUMBER`. In `KEY`, `%`, `/` and `#` are percent-encoded, so
  /// queues never overlap, even if one store's prefix starts with another store's prefix.
  struct KeyLayout {
    static let separator = UInt8(ascii: "#")

    let prefix: Key

    init(prefix: String) {
      self.prefix = Key(prefix.utf8) + (prefix.utf8.last == UInt8(ascii: "/") ? "" : "/").utf8
    }

    /// Returns the common prefix of all claims on `key`.
    func queue(for key: String) -> Key {
      var queue = prefix
      for byte in key.utf8 {
        if "%/#".utf8.contains(byte) {
          queue += "%\(String(byte, radix: 16))".utf8
        } else {
          queue.append(byte)
        }
      }
      return queue + [Self.separator]
    }

    func barrier(lease: UInt64) -> Key { prefix + "barrier-\(String(lease, radix: 16))".utf8 }

    static func claim(in queue: Key, lease: UInt64, number: Int) -> Key {
      queue + "\(String(lease, radix: 16))-\(number)".utf8
    }

    static func queue(of claim: Key) -> Key { claim.prefix { $0 != separator } + [separator] }
  }
#endif
