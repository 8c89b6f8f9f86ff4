import GrapevineCore
import GrapevineTrials

/// Checks that whatever the parsers accept is encoded back to the same bytes.
enum RoundTrip {
  /// Parses a datagram as far as possible without an engine, and checks that it encodes back to the
  /// same bytes.
  static func check(datagram bytes: [UInt8], label: UInt32) throws(MalformedDatagram) {
    let copy = try Reencoder(packet: bytes, label: label)
    demand(copy.reader.isAtEnd, "a datagram was not read to its end")
    check(copy)
  }

  /// Checks a stream message in the same way as a datagram.
  static func check(message bytes: [UInt8], _ kind: FrameKind) throws(MalformedDatagram) {
    let span = bytes.span
    var copy = Reencoder(bytes)
    switch kind {
    case .hello:
      try Hello.read(span, &copy.reader).write(to: &copy.output)
      try copy.copy(Section.read(span, &copy.reader))
    case .digest: try copy.copyDigest()
    case .delta: try copy.copySections()
    case .inquiry:
      var reader = copy.reader
      if let (sequence, request) = try? Inquiry.readRequest(span, &reader) {
        Inquiry.write(request, sequence, to: &copy.output)
      } else {
        let (sequence, reply) = try Inquiry.readReply(span, &copy.reader)
        Inquiry.write(reply, sequence, to: &copy.output)
      }
      copy.copyUnusedFields(ofInquiryAt: 0)
    case .channel: try ChannelRecord.read(span, copy.reader).write(to: &copy.output)
    case .refusal, .done, .leaveAcknowledged: break
    }
    check(copy)
  }

  private static func check(_ copy: Reencoder) {
    let head = Array(copy.output.prefix(copy.firstSectionOffset ?? .max))
    demand(hasPrefix(copy.source, head), "what was read is written in another way")
    demand(!copy.hasWrongSize, "a digest entry has another size than it says")
    for section in copy.sections { check(section, in: copy.source) }
  }

  /// Checks that a section has the same content after it is encoded and parsed again.
  ///
  /// The original bytes can't be compared, because fields come in any order and unknown ones are
  /// skipped.
  private static func check(_ section: Section, in bytes: [UInt8]) {
    do throws(MalformedDatagram) {
      var first = Reencoder(bytes)
      try first.copy(section)
      var second = Reencoder(first.output)
      try second.copySections()
      demand(second.sections.count == 1, "a section is longer than it was written")
      let again = second.sections[0]
      demand(again.key == section.key, "a section of another member")
      demand(again.claim == section.claim, "another status")
      demand(again.identity?.generation == section.identity?.generation, "another generation")
      demand(second.output == first.output, "a section is written in another way again")
    } catch {
      demand(false, "what was written can't be read: \(error)")
    }
  }

  /// Checks that a stream yields the same messages however its bytes are split into chunks.
  static func checkAssembly(of bytes: [UInt8], messageLimit: Int, pieceSize: Int) {
    let whole = messages(in: bytes, messageLimit: messageLimit, pieceSize: max(1, bytes.count))
    let pieces = messages(in: bytes, messageLimit: messageLimit, pieceSize: pieceSize)
    demand(whole.error == pieces.error, "\(whole.error as Any) or \(pieces.error as Any)")
    demand(whole.payloads == pieces.payloads, "pieces of \(pieceSize) make other messages")
    demand(whole.kinds == pieces.kinds, "pieces of \(pieceSize) make other kinds of messages")
    for (kind, payload) in zip(whole.kinds, whole.payloads) {
      try? check(message: payload, kind)
    }
  }

  /// Like `starts(with:)`, but avoids a loop that the fuzzer would trace byte by byte.
  private static func hasPrefix(_ bytes: [UInt8], _ prefix: [UInt8]) -> Bool {
    bytes.count == prefix.count ? bytes == prefix : Array(bytes.prefix(prefix.count)) == prefix
  }

  private struct Messages {
    var kinds: [FrameKind] = []
    var payloads: [[UInt8]] = []
    var error: MalformedDatagram?
  }

  private static func messages(
    in bytes: [UInt8],
    messageLimit: Int,
    pieceSize: Int
  ) -> Messages {
    var messages = Messages()
    var assembler = FrameAssembler(messageLimit: messageLimit)
    do throws(MalformedDatagram) {
      for start in stride(from: 0, to: bytes.count, by: pieceSize) {
        let piece = Array(bytes[start..<min(bytes.count, start + pieceSize)])
        var offset = 0
        while let message = try assembler.next(piece.span, &offset) {
          messages.kinds.append(message.kind)
          messages.payloads.append(message.payload)
        }
        demand(offset == piece.count, "bytes were left behind")
      }
    } catch {
      messages.error = error
    }
    return messages
  }
}
