/// One member's decoded section of a delta or push.
///
/// Names and entries are not copied; they are ranges of the buffer that the section was read from.
package struct Section: Sendable {
  package var key: MemberKey
  package var identity: Identity?
  package var claim: StatusClaim?
  package var retained: Range<Int>?
  package var state: State?
  package var exit: ExitMark?
  package var signal: Signal?

  package struct Identity: Sendable {
    package var name: Range<Int>
    package var generation: UInt64
  }

  /// A peer's report of a member's status, and of the member's address in that incarnation.
  package struct StatusClaim: Sendable, Hashable {
    package var status: MemberStatus
    /// The milliseconds since the member went down or left; zero while it is alive.
    package var age: UInt64
    package var endpoint: Endpoint

    package init(status: MemberStatus, age: UInt64, endpoint: Endpoint) {
      self.status = status
      self.age = age
      self.endpoint = endpoint
    }
  }

  package struct State: Sendable, Hashable {
    package var isComplete: Bool
    package var isSnapshot: Bool
    /// Whether this field continues a snapshot, and so is valid only after the preceding pieces.
    package var isContinued: Bool
    package var compacted: Version
    package var base: Version
    package var end: Version
    /// The version that the owner had when it sent these entries.
    ///
    /// The horizon equals `end` unless the sender's replica is incomplete.
    package var horizon: Version
    package var entries: Range<Int>
    /// Whether an update of several keys may end above `base`.
    package var hasUpdate: Bool = false
    /// The entries' times to live; see ``EntryReader``.
    package var lifetimes: Range<Int> = 0..<0

    /// Whether the field only says that the version `end` exists.
    var isPointer: Bool { base == end && !isComplete && !isSnapshot }
  }

  /// Whether the section only points to a version that its sender has; see ``HeldOffers``.
  var isOffer: Bool { state?.isPointer == true && signal == nil && claim == nil }

  package enum Tag {
    package static let identity: UInt8 = 1
    package static let status: UInt8 = 2
    package static let state: UInt8 = 3
    package static let retained: UInt8 = 4
    /// See ``ChannelSection``.
    package static let channel: UInt8 = 5
    package static let exit: UInt8 = 6
    package static let turn: UInt8 = 7
    package static let detached: UInt8 = 8
    package static let piece: UInt8 = 9
    package static let answer: UInt8 = 10
    package static let preview: UInt8 = 11
    package static let hints: UInt8 = 12
    package static let checked: UInt8 = 13
    package static let longPiece: UInt8 = 14
    package static let wantsHints: UInt8 = 15
    package static let isolation: UInt8 = 16
    /// See ``Introduction``.
    package static let introduction: UInt8 = 17
    package static let update: UInt8 = 18
    package static let lifetimes: UInt8 = 19
  }

  package static let completeFlag: UInt8 = 1
  package static let snapshotFlag: UInt8 = 2
  package static let continuedFlag: UInt8 = 4
  package static let nameSizeLimit = 255
  package static let keySizeLimit = 65_535

  /// Whether the names, runs and entries in a section's fields have already been validated.
  private enum Validation {
    case unchecked
    case checked
  }

  /// Reads and fully validates a section, skipping fields with unknown tags.
  package static func read(
    _ bytes: Span<UInt8>,
    _ reader: inout WireReader
  ) throws(MalformedDatagram) -> Section {
    try read(bytes, &reader, .unchecked)
  }

  /// Reads a section that was already validated, without checking its entries again.
  package static func readValidated(
    _ bytes: Span<UInt8>,
    _ reader: inout WireReader
  ) throws(MalformedDatagram) -> Section {
    try read(bytes, &reader, .checked)
  }

  @inline(__always)
  private static func read(
    _ bytes: Span<UInt8>,
    _ reader: inout WireReader,
    _ validation: Validation
  ) throws(MalformedDatagram) -> Section {
    let key = MemberKey(rawValue: try reader.fixed(bytes, size: 8))
    var identity: Identity?
    var claim: StatusClaim?
    var retained: Range<Int>?
    var state: State?
    var exit: ExitMark?
    var signal: Signal?
    var fields = WireReader(try reader.skip(Int(try reader.fixed(bytes, size: 3))))
    while !fields.isAtEnd {
      let tag = try fields.byte(bytes)
      var field = WireReader(try fields.skip(Int(try fields.fixed(bytes, size: 3))))
      switch tag {
      case Tag.identity:
        guard case nil = identity else { throw .malformed }
        identity = try readIdentity(bytes, &field, validation)
      case Tag.status:
        guard case nil = claim else { throw .malformed }
        claim = try readClaim(bytes, &field)
      case Tag.state:
        guard case nil = state else { throw .malformed }
        state = try readState(bytes, &field, validation)
      case Tag.retained:
        guard case nil = retained else { throw .malformed }
        retained = field.offset..<field.end
        guard validation == .unchecked else { break }
        var last: Version = 0
        while !field.isAtEnd { last = try readRun(bytes, &field, after: last).upperBound }
      case Tag.exit:
        guard case nil = exit else { throw .malformed }
        exit = try ExitMark.read(bytes, &field)
      case Tag.checked: exit?.isChecked = true
      case Tag.update: state?.hasUpdate = true
      case Tag.lifetimes: state?.lifetimes = field.offset..<field.end
      case Tag.turn...Tag.hints, Tag.longPiece...Tag.isolation:
        guard case nil = signal else { throw .malformed }
        signal = try Signal.read(tag, bytes, &field)
      default:
        break
      }
    }
    return Section(
      key: key,
      identity: identity,
      claim: claim,
      retained: retained,
      state: state,
      exit: exit,
      signal: signal
    )
  }

  private static func readIdentity(
    _ bytes: Span<UInt8>,
    _ reader: inout WireReader,
    _ validation: Validation
  ) throws(MalformedDatagram) -> Identity {
    let name = try reader.skip(Int(try reader.byte(bytes)))
    guard !name.isEmpty else { throw .malformed }
    guard validation == .checked || isUTF8(bytes, name) else { throw .notUTF8 }
    let generation = try reader.varint(bytes)
    guard reader.isAtEnd else { throw .malformed }
    return Identity(name: name, generation: generation)
  }

  private static func readClaim(
    _ bytes: Span<UInt8>,
    _ reader: inout WireReader
  ) throws(MalformedDatagram) -> StatusClaim {
    let incarnation = try reader.varint(bytes)
    guard let state = MemberState(rawValue: try reader.byte(bytes)) else { throw .malformed }
    let age = try reader.varint(bytes)
    let endpoint = try readEndpoint(bytes, &reader)
    let count = Int(try reader.byte(bytes))
    guard count <= MemberStatus.suspectedByLimit else { throw .malformed }
    var status = MemberStatus(incarnation: incarnation, state: state)
    for _ in 0..<count {
      status.suspect(by: MemberKey(rawValue: try reader.fixed(bytes, size: 8)))
    }
    guard reader.isAtEnd else { throw .malformed }
    return StatusClaim(status: status, age: age, endpoint: endpoint)
  }

  /// Reads an endpoint: the IP version (4 or 6), the address in network byte order, and the port.
  package static func readEndpoint(
    _ bytes: Span<UInt8>,
    _ reader: inout WireReader
  ) throws(MalformedDatagram) -> Endpoint {
    switch try reader.byte(bytes) {
    case 4:
      let address = UInt32(truncatingIfNeeded: try reader.fixed(bytes, size: 4))
      let port = UInt16(truncatingIfNeeded: try reader.fixed(bytes, size: 2))
      return Endpoint(ipv4: address.byteSwapped, port: port)
    case 6:
      let high = try reader.fixed(bytes, size: 8).byteSwapped
      let low = try reader.fixed(bytes, size: 8).byteSwapped
      let port = UInt16(truncatingIfNeeded: try reader.fixed(bytes, size: 2))
      return Endpoint(ipv6: high, low, port: port)
    default: throw .malformed
    }
  }

  private static func readState(
    _ bytes: Span<UInt8>,
    _ reader: inout WireReader,
    _ validation: Validation
  ) throws(MalformedDatagram) -> State {
    let flags = try reader.byte(bytes)
    guard flags & ~(completeFlag | snapshotFlag | continuedFlag) == 0,
      flags & continuedFlag == 0 || flags & snapshotFlag != 0
    else { throw .malformed }
    let compacted = try reader.varint(bytes)
    let base = try reader.varint(bytes)
    let end = try reader.varint(bytes)
    let (horizon, overflow) = end.addingReportingOverflow(try reader.varint(bytes))
    guard base <= end, !overflow else { throw .malformed }
    guard flags & snapshotFlag == 0 || horizon == end else { throw .malformed }
    let entries = reader.offset..<reader.end
    if validation == .unchecked {
      var last = base
      while !reader.isAtEnd {
        last = try EntryHeader.read(bytes, &reader, after: last).version
      }
      guard last <= end else { throw .malformed }
    }
    return State(
      isComplete: flags & completeFlag != 0,
      isSnapshot: flags & snapshotFlag != 0,
      isContinued: flags & continuedFlag != 0,
      compacted: compacted,
      base: base,
      end: end,
      horizon: horizon,
      entries: entries
    )
  }

  /// Reads a run of versions that a snapshot's receiver keeps.
  ///
  /// A run is encoded as its distance from `last`, followed by its length.
  package static func readRun(
    _ bytes: Span<UInt8>,
    _ reader: inout WireReader,
    after last: Version
  ) throws(MalformedDatagram) -> ClosedRange<Version> {
    let gap = try reader.varint(bytes)
    let length = try reader.varint(bytes)
    let (first, overflow) = last.addingReportingOverflow(gap)
    guard gap > 0, length > 0, !overflow else { throw .malformed }
    let (end, carry) = first.addingReportingOverflow(length - 1)
    guard !carry else { throw .malformed }
    return first...end
  }
}

/// An entry's version and deletion flag, and the byte ranges of its key and value.
package struct EntryHeader: Hashable, Sendable {
  package var version: Version
  package var isDeleted: Bool
  /// The time to live in milliseconds, or zero; a section has it in a field of its own.
  package var lifetime: UInt32 = 0
  package var key: Range<Int>
  package var value: Range<Int>

  package static let deletedFlag: UInt8 = 1

  /// Reads the entry that follows version `last`, and validates its key.
  package static func read(
    _ bytes: Span<UInt8>,
    _ reader: inout WireReader,
    after last: Version
  ) throws(MalformedDatagram) -> EntryHeader {
    let (version, overflow) = last.addingReportingOverflow(try reader.varint(bytes))
    guard !overflow, version > last else { throw .malformed }
    let flags = try reader.byte(bytes)
    guard flags & ~deletedFlag == 0 else { throw .malformed }
    let keySize = try reader.count(bytes, limit: Section.keySizeLimit)
    let key = try reader.skip(keySize)
    guard keySize > 0 else { throw .malformed }
    guard isUTF8(bytes, key) else { throw .notUTF8 }
    let value = try reader.skip(try reader.count(bytes, limit: reader.remaining))
    let isDeleted = flags & deletedFlag != 0
    guard !isDeleted || value.isEmpty else { throw .malformed }
    return EntryHeader(version: version, isDeleted: isDeleted, key: key, value: value)
  }
}
