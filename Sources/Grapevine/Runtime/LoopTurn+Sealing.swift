internal import GrapevineCore
internal import GrapevineTransport

// Encrypts and decrypts traffic between the engine and the sockets of a node that has keys.
extension LoopTurn {
  /// Decrypts the packets in the inbox, and feeds the accepted ones to the engine.
  mutating func openAndFeed(_ inbox: DatagramInbox, _ sealing: NodeSealing) {
    table.opener.open(inbox, sealing)
    let opener = table.opener
    guard !opener.packets.isEmpty else { return }
    feedPackets(count: opener.packets.count) { index, engine, now in
      let packet = opener.packets[index]
      guard let source = inbox.source(at: packet.index) else { return 0 }
      func receive(_ bytes: Span<UInt8>) -> Int {
        engine.receive(bytes, from: source, now: now)
        return bytes.count
      }
      guard let range = packet.plaintextRange else {
        return inbox.withDatagram(at: packet.index, receive)
      }
      return receive(opener.plaintext.span.extracting(range))
    }
  }

  /// Enqueues the engine's bytes on a stream, encrypting them if the node has keys.
  mutating func send(_ bytes: [UInt8], on stream: OpenStream) {
    guard let sealing = driver.sealing else {
      enqueue([bytes], on: stream)
      return
    }
    do throws(SealFault) {
      enqueue(try stream.seal.send(bytes, as: localKey, sealing), on: stream)
    } catch {
      refuse(stream, error, sealing)
    }
  }

  /// Decrypts bytes received on a stream, and feeds the plaintext to the engine.
  mutating func openAndFeed(_ bytes: Span<UInt8>, on stream: OpenStream, _ sealing: NodeSealing) {
    var plain: [UInt8] = []
    var answers: [[UInt8]] = []
    do throws(SealFault) {
      try stream.seal.receive(
        bytes,
        as: localKey,
        &table.opener,
        sealing,
        into: &plain,
        answers: &answers
      )
    } catch {
      refuse(stream, error, sealing)
      return
    }
    enqueue(answers, on: stream)
    guard stream.shutdown == .none, !plain.isEmpty else { return }
    feed(plain.span, on: stream)
  }

  private mutating func enqueue(_ chunks: [[UInt8]], on stream: OpenStream) {
    guard !chunks.isEmpty else { return }
    for chunk in chunks { stream.connection.enqueue(chunk) }
    table.markUnflushed(stream)
  }

  /// Resets a stream after an encryption fault, without revealing the reason to the peer.
  private mutating func refuse(_ stream: OpenStream, _ fault: SealFault, _ sealing: NodeSealing) {
    let sender = driver.state.withLock { $0.engine.address(of: stream.id) }
    sealing.recordRefusal(.stream, fault, from: sender)
    stream.connection.resetOnClose()
    close(stream, .reset)
  }

  private var localKey: MemberKey {
    driver.state.withLock { MemberKey($0.engine.localID) }
  }
}
