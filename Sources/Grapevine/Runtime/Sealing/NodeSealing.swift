package import GrapevineCore
import Glibc
package import GrapevineTransport

/// Holds a node's encryption mode, keys, session and metrics, and seals its outgoing packets.
///
/// Any thread may use it. The sessions of peers are in `PacketOpener`, which is confined to the
/// loop's thread.
package final class NodeSealing: Sendable {
  let sealer: any PacketSealer
  /// The cluster's label, which every authentication tag covers.
  let label: [UInt8]
  package let metrics = Locked(SealingMetrics())
  private let session = Locked(SealingSession())
  private let currentMode: Locked<SealingMode>
  /// The log for refusals; nil to disable logging.
  private let log: NodeLog?

  package convenience init(sealer: any PacketSealer, mode: SealingMode, label: String?) {
    self.init(sealer: sealer, mode: mode, label: label, log: nil)
  }

  init(sealer: any PacketSealer, mode: SealingMode, label: String?, log: NodeLog?) {
    self.sealer = sealer
    self.log = log
    self.label = Array((label ?? "").utf8)
    currentMode = Locked(mode)
  }

  package var mode: SealingMode {
    get { currentMode.withLock { $0 } }
    set { currentMode.withLock { $0 = newValue } }
  }

  /// The mode and key IDs that this node advertises to its peers.
  var published: MemberSealing {
    let keys = sealer.keys
    return MemberSealing(mode: mode, primary: keys.primary, all: keys.all)
  }

  /// Counts refused packets or streams, and reports the sender of one of them.
  func recordRefusal(
    _ kind: RefusedInput,
    _ fault: SealFault,
    from sender: Endpoint?,
    count: Int = 1
  ) {
    let total = metrics.withLock { metrics in
      metrics[kind][fault] += count
      return metrics[kind][fault]
    }
    log?.recordRefusal(kind, fault.rawValue, from: sender?.address ?? "unknown", count: total)
    log?.wake()
  }

  /// Returns whether a packet with this head belongs to this node's own session.
  func isOwn(_ head: SealHead) -> Bool { session.withLock { $0.isOwn(head.session) } }

  /// Creates the head for one direction of a stream, with a unique stream number.
  func nextStreamHead(_ kind: SealHead.Kind, _ key: SealingKeyID, _ sender: MemberKey) -> SealHead {
    let (id, number) = session.withLock { $0.nextStream() }
    return SealHead(kind: kind, key: key, sender: sender, session: id, number: number)
  }

  /// Encrypts the outbox's packets in place, unless the mode is `accept`.
  package func seal(_ outbox: DatagramOutbox) {
    let count = outbox.count
    guard mode != .accept else {
      metrics.withLock { $0.packetsSentPlain += count }
      return
    }
    let key = sealer.keys.primary
    var reservation: SealingSession.NumberReservation?
    var sealed = 0
    var associatedData: [UInt8] = []
    outbox.rewrite { plain, bytes in
      guard let sender = PacketHeader.sender(of: plain) else { return false }
      if reservation?.sender != sender || reservation?.isExhausted == true {
        reservation = session.withLock { session in
          session.reserve(count - sealed, for: sender, key) {
            sealer.makeCipher(for: key, context: Seal.context(.packets, label: label, [$0]))
          }
        }
      }
      guard let cipher = reservation?.cipher, let head = reservation?.next() else { return false }
      head.write(to: &bytes)
      associatedData.removeAll(keepingCapacity: true)
      head.write(to: &associatedData)
      associatedData += label
      let isSealed = cipher.seal(
        plain,
        number: head.number,
        authenticating: associatedData.span,
        into: &bytes
      )
      if isSealed { sealed += 1 }
      return isSealed
    }
    metrics.withLock { metrics in
      metrics.packetsSealed += sealed
      metrics.packetsNotSealed += count - sealed
    }
  }
}

/// Allocates the sequence numbers (nonces) of the packets and streams that a node seals.
///
/// Each session has a random ID, so no other session derives the same keys, on any node or after a
/// restart. Within a session, no number is used twice.
package struct SealingSession {
  /// Detects a fork: the child has a copy of this state, and must not reuse the parent's numbers.
  private let processID = getpid()
  private var id = SecureRandom.number()
  private var packetCount: UInt64 = 0
  private var streamCount: UInt64 = 0
  private var cipher: (key: SealingKeyID, sender: MemberKey, cipher: any PacketCipher)?

  package init() {}

  /// A range of packet numbers for one sender, reserved together so that sealing needs no lock.
  package struct NumberReservation {
    let cipher: any PacketCipher
    let key: SealingKeyID
    let sender: MemberKey
    package let session: UInt64
    package private(set) var numbers: Range<UInt64>

    var isExhausted: Bool { numbers.isEmpty }

    mutating func next() -> SealHead? {
      guard let number = numbers.popFirst() else { return nil }
      return SealHead(kind: .packet, key: key, sender: sender, session: session, number: number)
    }
  }

  /// Reserves `count` numbers, or as many as the session has left; returns nil if the key is
  /// unknown.
  package mutating func reserve(
    _ count: Int,
    for sender: MemberKey,
    _ key: SealingKeyID,
    _ makeCipher: (SealHead) -> (any PacketCipher)?
  ) -> NumberReservation? {
    renewIfNeeded()
    if cipher?.key != key || cipher?.sender != sender {
      let head = SealHead(kind: .packet, key: key, sender: sender, session: id, number: 0)
      cipher = makeCipher(head).map { (key, sender, $0) }
    }
    guard let cipher = cipher?.cipher else { return nil }
    let end = min(packetCount + UInt64(count), Seal.sessionLimit)
    defer { packetCount = end }
    return NumberReservation(
      cipher: cipher,
      key: key,
      sender: sender,
      session: id,
      numbers: packetCount..<end
    )
  }

  package func isOwn(_ session: UInt64) -> Bool { session == id }

  /// Allocates a number for one direction of a stream.
  package mutating func nextStream() -> (session: UInt64, number: UInt64) {
    renewIfNeeded()
    defer { streamCount += 1 }
    return (id, streamCount)
  }

  private mutating func renewIfNeeded() {
    guard packetCount >= Seal.sessionLimit || processID != getpid() else { return }
    self = SealingSession()
  }
}

/// The kinds of input that can be refused; the case names appear in the log.
enum RefusedInput {
  case packet
  case stream
}

extension SealingMetrics {
  fileprivate subscript(kind: RefusedInput) -> Refusals {
    get { kind == .packet ? refusedPackets : refusedStreams }
    set { if kind == .packet { refusedPackets = newValue } else { refusedStreams = newValue } }
  }
}
