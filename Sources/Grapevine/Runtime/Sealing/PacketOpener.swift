import GrapevineCore
package import GrapevineTransport

/// Decrypts incoming packets and rejects replays; used only on the loop's thread.
package struct PacketOpener {
  package init() {}

  var sessions = PeerSessions()
  /// The decrypted packets of the current batch, back to back.
  private(set) var plaintext: [UInt8] = []
  package private(set) var packets: [Packet] = []
  /// A reusable buffer for the associated data.
  private var associatedDataBuffer: [UInt8] = []

  /// An accepted packet: its index in the inbox and, if it was sealed, its range in `plaintext`.
  package struct Packet {
    let index: Int
    let plaintextRange: Range<Int>?
  }
}

extension PacketOpener {
  /// Fills `packets` with the inbox's acceptable packets, decrypted; runs outside the engine's
  /// lock.
  package mutating func open(_ inbox: DatagramInbox, _ sealing: NodeSealing) {
    plaintext.removeAll(keepingCapacity: plaintext.capacity <= 1 << 18)
    packets.removeAll(keepingCapacity: true)
    let keys = sealing.sealer.keys
    let acceptsPlain = sealing.mode != .require
    var counts = SealingMetrics()
    var lastRefused: [SealFault: Int] = [:]
    for index in 0..<inbox.count where !inbox.isTruncated(at: index) {
      inbox.withDatagram(at: index) { bytes in
        guard bytes.count > 0, bytes[0] == SealHead.magic else {
          guard acceptsPlain else {
            counts.refusedPackets[.plain] += 1
            lastRefused[.plain] = index
            return
          }
          counts.packetsTakenPlain += 1
          packets.append(Packet(index: index, plaintextRange: nil))
          return
        }
        do throws(SealFault) {
          packets.append(Packet(index: index, plaintextRange: try open(bytes, keys, sealing)))
          counts.packetsOpened += 1
        } catch {
          counts.refusedPackets[error] += 1
          lastRefused[error] = index
        }
      }
    }
    sealing.metrics.withLock { metrics in
      metrics.packetsOpened += counts.packetsOpened
      metrics.packetsTakenPlain += counts.packetsTakenPlain
      metrics.sessions = sessions.count
    }
    guard counts.refusedPackets.total > 0 else { return }
    for fault in SealFault.allCases where counts.refusedPackets[fault] > 0 {
      let sender = lastRefused[fault].flatMap(inbox.source)
      sealing.recordRefusal(.packet, fault, from: sender, count: counts.refusedPackets[fault])
    }
  }

  /// Decrypts one packet; session state changes only if the authentication tag is valid.
  private mutating func open(
    _ bytes: Span<UInt8>,
    _ keys: SealingKeys,
    _ sealing: NodeSealing
  ) throws(SealFault) -> Range<Int> {
    let head = try SealHead.read(bytes, .packet)
    guard bytes.count >= Seal.packetOverhead + PacketHeader.size else { throw .malformed }
    guard keys.all.contains(head.key) else { throw .unknownKey }
    // One of this node's own packets, reflected back to it, counts as a replay.
    guard !sealing.isOwn(head) else { throw .replayed }
    let sessionID = PeerSessions.SessionID(head)
    let knownSession = sessions.find(sessionID)
    guard knownSession?.packets.isFresh(head.number) != false else { throw .replayed }
    let cachedCipher = knownSession?.cipher(head.key)
    let cipher = if let cachedCipher { cachedCipher } else { try makeCipher(head, sealing) }
    var associatedData: [UInt8] = []
    swap(&associatedData, &associatedDataBuffer)
    defer { swap(&associatedData, &associatedDataBuffer) }
    associatedData.removeAll(keepingCapacity: true)
    head.write(to: &associatedData)
    associatedData += sealing.label
    let start = plaintext.count
    let isOpened = cipher.open(
      bytes.extracting(SealHead.size...),
      number: head.number,
      authenticating: associatedData.span,
      into: &plaintext
    )
    guard isOpened else { throw .badTag }
    let session = knownSession ?? PeerSessions.Session()
    guard session.packets.isFresh(head.number) else { throw .malformed }
    session.packets.insert(head.number, at: MonotonicClock.now())
    if cachedCipher == nil { session.cacheCipher(cipher, head.key, keys) }
    sessions.markActive(session, sessionID)
    guard PacketHeader.sender(of: plaintext.span.extracting(start...)) == head.sender else {
      plaintext.removeLast(plaintext.count - start)
      throw .senderMismatch
    }
    return start..<plaintext.count
  }

  private func makeCipher(
    _ head: SealHead,
    _ sealing: NodeSealing
  ) throws(SealFault) -> any PacketCipher {
    let context = Seal.context(.packets, label: sealing.label, [head])
    guard let cipher = sealing.sealer.makeCipher(for: head.key, context: context) else {
      throw .unknownKey
    }
    return cipher
  }

  /// Records an authenticated stream opening; throws if it is a replay.
  mutating func recordStream(_ head: SealHead) throws(SealFault) {
    let sessionID = PeerSessions.SessionID(head)
    let session = sessions.find(sessionID) ?? PeerSessions.Session()
    guard session.streams.isFresh(head.number) else { throw .replayed }
    session.streams.insert(head.number, at: MonotonicClock.now())
    sessions.markActive(session, sessionID)
  }

  /// Returns whether a stream with this head passes the replay check.
  func isFresh(stream head: SealHead) -> Bool {
    sessions.find(PeerSessions.SessionID(head))?.streams.isFresh(head.number) != false
  }
}
