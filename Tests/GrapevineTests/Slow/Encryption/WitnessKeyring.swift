import Grapevine
import GrapevineCore
import GrapevineTransport

/// A keyring that records the key and number of every sealed message, to detect nonce reuse.
final class WitnessKeyring: PacketSealer {
  struct Use: Hashable {
    let key: SealingKeyID
    let context: [UInt8]
    let number: UInt64
  }

  private let ring: any PacketSealer
  private let uses = Locked((all: Set<Use>(), repeated: [Use]()))

  init(_ ring: any PacketSealer) {
    self.ring = ring
  }

  /// The number of distinct key and number pairs used for sealing.
  var count: Int { uses.withLock { $0.all.count } }
  /// The key and number pairs that were used more than once.
  var repeated: [Use] { uses.withLock { $0.repeated } }

  var keys: SealingKeys { ring.keys }

  func observeKeys(_ body: @escaping @Sendable () -> Bool) { ring.observeKeys(body) }

  func makeCipher(for key: SealingKeyID, context: [UInt8]) -> (any PacketCipher)? {
    ring.makeCipher(for: key, context: context).map { cipher in
      WitnessCipher(cipher: cipher) { number in
        self.uses.withLock { uses in
          let use = Use(key: key, context: context, number: number)
          if !uses.all.insert(use).inserted { uses.repeated.append(use) }
        }
      }
    }
  }
}

private struct WitnessCipher: PacketCipher {
  let cipher: any PacketCipher
  let note: @Sendable (UInt64) -> Void

  func seal(
    _ plain: Span<UInt8>,
    number: UInt64,
    authenticating head: Span<UInt8>,
    into bytes: inout [UInt8]
  ) -> Bool {
    note(number)
    return cipher.seal(plain, number: number, authenticating: head, into: &bytes)
  }

  func open(
    _ sealed: Span<UInt8>,
    number: UInt64,
    authenticating head: Span<UInt8>,
    into bytes: inout [UInt8]
  ) -> Bool {
    cipher.open(sealed, number: number, authenticating: head, into: &bytes)
  }
}
