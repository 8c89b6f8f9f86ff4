package import GrapevineCore

/// A bounded cache of authenticated peer sessions, each with its replay windows.
///
/// It stores at most ``limit`` sessions in two generations. An idle session can be evicted once
/// `limit / 2` other sessions have been active.
package struct PeerSessions {
  package static let limit = 8_192

  package struct SessionID: Hashable {
    package let sender: MemberKey
    package let session: UInt64

    package init(_ head: SealHead) {
      sender = head.sender
      session = head.session
    }
  }

  /// The receiver's state for one peer session.
  package final class Session {
    /// The replay window for packets.
    ///
    /// Streams have a separate window, so that a burst of packets can't make a slow stream look
    /// like a replay.
    var packets = ReplayWindow()
    var streams = ReplayWindow()
    /// The cached packet ciphers by key; there is rarely more than one.
    var ciphers: [(key: SealingKeyID, cipher: any PacketCipher)] = []

    package init() {}
  }

  private var recent: [SessionID: Session] = [:]
  private var older: [SessionID: Session] = [:]

  package init() {}

  package var count: Int { recent.count + older.count }

  /// Returns the session with this ID; nil if it was never authenticated or has been evicted.
  ///
  /// A lookup does not refresh the session, because any unauthenticated packet can cause a lookup.
  package func find(_ id: SessionID) -> Session? { recent[id] ?? older[id] }

  /// Inserts or refreshes a session that has just sent authenticated data.
  package mutating func markActive(_ session: Session, _ id: SessionID) {
    guard recent[id] == nil else { return }
    older[id] = nil
    if recent.count >= Self.limit / 2 {
      older = recent
      recent = [:]
    }
    recent[id] = session
  }
}

extension PeerSessions.Session {
  /// Returns the cached cipher for this key, if any.
  func cipher(_ key: SealingKeyID) -> (any PacketCipher)? {
    ciphers.first { $0.key == key }?.cipher
  }

  /// Caches a cipher, and evicts the ciphers of keys that have been removed.
  func cacheCipher(_ cipher: any PacketCipher, _ key: SealingKeyID, _ keys: SealingKeys) {
    ciphers.removeAll { $0.key == key || !keys.all.contains($0.key) }
    ciphers.append((key, cipher))
  }
}
