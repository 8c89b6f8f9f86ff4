import GrapevineHashing

/// Stores members' names, generations and addresses back to back, in wire format.
struct PackedMembers: Sendable {
  private var bytes: [UInt8] = []
  /// The number of bytes that belong to released members and can be reclaimed.
  private(set) var releasedSize = 0

  /// The maximum size of a member, excluding its name: name length, generation and IPv6 address.
  private static let overhead = 1 + 10 + 19

  var size: Int { bytes.count }
}

// MARK: Reading

extension PackedMembers {
  func size(at offset: Int) -> Int { endpointRange(at: offset).upperBound - offset }

  func name(at offset: Int) -> String {
    String(decoding: bytes[nameRange(at: offset)], as: UTF8.self)
  }

  func nameHash(at offset: Int, by secret: SipHash) -> UInt64 {
    secret.hash(bytes.span, nameRange(at: offset))
  }

  func id(at offset: Int) -> MemberID {
    var reader = WireReader(nameRange(at: offset).upperBound..<size)
    guard let generation = try? reader.varint(bytes.span) else {
      preconditionFailure("no member is packed at \(offset)")
    }
    return MemberID(name: name(at: offset), generation: generation)
  }

  @inline(never)
  func key(at offset: Int) -> MemberKey { MemberKey(id(at: offset)) }

  @inline(never)
  func endpoint(at offset: Int) -> Endpoint {
    var reader = WireReader(endpointRange(at: offset))
    guard let endpoint = try? Section.readEndpoint(bytes.span, &reader) else {
      preconditionFailure("no member is packed at \(offset)")
    }
    return endpoint
  }

  /// Appends the section that introduces a member to a peer; `key` must be that member's key.
  func write(at offset: Int, key: MemberKey, to output: inout [UInt8]) {
    let endpoint = endpointRange(at: offset)
    let identity = bytes[offset..<endpoint.lowerBound]
    Section.writeNewMember(key, identity: identity, endpoint: bytes[endpoint], to: &output)
  }

  private func nameRange(at offset: Int) -> Range<Int> {
    offset + 1..<offset + 1 + Int(bytes[offset])
  }

  private func endpointRange(at offset: Int) -> Range<Int> {
    // Skip the generation, a varint whose last byte has the high bit clear.
    var start = nameRange(at: offset).upperBound + 1
    while bytes[start - 1] >= 0x80 { start += 1 }
    return start..<start + 1 + (bytes[start] == 6 ? 16 : 4) + 2
  }
}

// MARK: Changing

extension PackedMembers {
  /// Adds a member and returns its offset, or nil if the member can't be packed.
  mutating func append(_ id: MemberID, _ endpoint: Endpoint) -> Int32? {
    let name = id.name.utf8.span
    guard let offset = Int32(exactly: size), let length = UInt8(exactly: name.count),
      endpoint.scope == 0
    else { return nil }
    ensureCapacity(for: name.count + Self.overhead)
    bytes.append(length)
    bytes.append(name.indices, of: name)
    bytes.appendVarint(id.generation)
    Section.write(endpoint, to: &bytes)
    return offset
  }

  /// Copies a member from `other` and returns its new offset.
  mutating func append(at offset: Int, of other: PackedMembers) -> Int32 {
    let member = other.bytes[offset..<offset + other.size(at: offset)]
    ensureCapacity(for: member.count)
    bytes += member
    return Int32(size - member.count)
  }

  mutating func release(at offset: Int) { releasedSize += size(at: offset) }

  private mutating func ensureCapacity(for count: Int) {
    if size + count > bytes.capacity { bytes.reserveCapacity(size + size / 8 + 4 * count) }
  }
}
