package import GrapevineCore

/// Decodes bytes completely and encodes them again, for the simulator and the fuzzers.
///
/// A section's fields come out in the order in which a node writes them, and without unknown ones.
package struct Reencoder {
  package let source: [UInt8]
  package var reader: WireReader
  package var output: [UInt8] = []
  /// The sections that have been read.
  package private(set) var sections: [Section] = []
  /// Where the first section begins in the output.
  package private(set) var firstSectionOffset: Int?
  /// Whether a digest entry has predicted another size than it took.
  package private(set) var hasWrongSize: Bool = false

  package init(_ source: [UInt8]) {
    self.source = source
    reader = WireReader(0..<source.count)
    output.reserveCapacity(source.count)
  }

  /// Copies a whole packet.
  package init(packet: [UInt8], label: UInt32) throws(MalformedDatagram) {
    self.init(packet)
    let bytes = packet.span
    let header = try PacketHeader.read(bytes, label: label)
    header.write(to: &output)
    reader = WireReader(PacketHeader.size..<packet.count)
    switch header.kind {
    case .heartbeat: try Heartbeat.read(bytes, &reader).write(to: &output)
    case .digest: try copyDigest()
    case .delta:
      try Delta.validate(bytes, reader)
      output.append(try reader.byte(bytes))
      try copySections()
    case .push:
      try PushHeader.read(bytes, &reader).write(to: &output)
      try PushHeader.validate(bytes, reader)
      _ = PushHeader.isRateLimited(bytes, reader)
      if ChannelSection.isPresent(bytes, reader) {
        firstSectionOffset = output.count
        try ChannelSection.read(bytes, reader).write(to: &output)
        sections.append(try Section.read(bytes, &reader))
      }
      try copySections()
    case .ping, .ack:
      let ping = try Ping.read(bytes, &reader)
      ping.writeHeader(to: &output)
      guard let section = ping.section else { break }
      // The section's fields follow its key and its length.
      let fields = output.count + 11
      try copy(section)
      try ping.introduction(in: bytes)?.write(to: &output)
      Section.end(fields, in: &output)
    case .pingRequest: try PingRequest.read(bytes, &reader).write(to: &output)
    case .request:
      let (sequence, request) = try Inquiry.readRequest(bytes, &reader)
      Inquiry.write(request, sequence, to: &output)
      copyUnusedFields(ofInquiryAt: PacketHeader.size)
    case .reply:
      let (sequence, reply) = try Inquiry.readReply(bytes, &reader)
      Inquiry.write(reply, sequence, to: &output)
      copyUnusedFields(ofInquiryAt: PacketHeader.size)
    }
  }

  /// Restores the two fields that the parser skips in a batch of locks.
  package mutating func copyUnusedFields(ofInquiryAt start: Int) {
    let topic = start + (output[start + 4] == Inquiry.relayTopic ? 14 : 4)
    guard output[topic] == Inquiry.batchTopic,
      let end = source[(topic + 2)...].firstIndex(where: { $0 < 0x80 })
    else { return }
    output.replaceSubrange((topic + 1)...(topic + 2), with: source[(topic + 1)...end])
  }

  /// Copies the rest of the source as a digest.
  package mutating func copyDigest() throws(MalformedDatagram) {
    let source = source
    try DigestRange.validate(source.span, reader)
    while !reader.isAtEnd {
      let range = try DigestRange.read(source.span, &reader)
      range.write(to: &output)
      switch range.body {
      case .fingerprint: break
      case .entries(let count), .wanted(let count):
        for _ in 0..<count {
          let (entry, start) = (try DigestEntry.read(source.span, &reader), output.count)
          entry.write(to: &output)
          if output.count != start + entry.size { hasWrongSize = true }
        }
      }
    }
  }

  /// Copies the rest of the source as sections.
  package mutating func copySections() throws(MalformedDatagram) {
    let source = source
    while !reader.isAtEnd { try copy(Section.read(source.span, &reader)) }
  }

  /// Copies a section that was read from the source.
  package mutating func copy(_ section: Section) throws(MalformedDatagram) {
    firstSectionOffset = firstSectionOffset ?? output.count
    sections.append(section)
    let mark = Section.begin(section.key, in: &output)
    if let identity = section.identity {
      let name = String(decoding: source[identity.name], as: UTF8.self)
      Section.write(identity: MemberID(name: name, generation: identity.generation), to: &output)
    }
    if let claim = section.claim { Section.write(claim, to: &output) }
    if let retained = section.retained {
      let field = Section.begin(tag: Section.Tag.retained, in: &output)
      output += source[retained]
      Section.end(field, in: &output)
    }
    if let state = section.state { try copy(state) }
    if let lifetimes = section.state?.lifetimes, !lifetimes.isEmpty {
      let field = Section.begin(tag: Section.Tag.lifetimes, in: &output)
      output += source[lifetimes]
      Section.end(field, in: &output)
    }
    if section.state?.hasUpdate == true { Section.writeUpdateMark(to: &output) }
    section.exit?.write(to: &output)
    section.signal?.write(from: source, to: &output)
    Section.end(mark, in: &output)
  }

  private mutating func copy(_ state: Section.State) throws(MalformedDatagram) {
    let source = source
    let mark = Section.beginState(
      isSnapshot: state.isSnapshot,
      isContinued: state.isContinued,
      compacted: state.compacted,
      base: state.base,
      end: state.end,
      horizon: state.horizon,
      in: &output
    )
    if state.isComplete { Section.markComplete(mark, in: &output) }
    var (entries, last) = (WireReader(state.entries), state.base)
    while !entries.isAtEnd {
      let header = try EntryHeader.read(source.span, &entries, after: last)
      let entry = StoredEntry(
        key: String(decoding: source[header.key], as: UTF8.self),
        value: Array(source[header.value]),
        version: header.version,
        isDeleted: header.isDeleted
      )
      entry.write(after: last, to: &output)
      last = header.version
    }
    Section.end(mark, in: &output)
  }
}
