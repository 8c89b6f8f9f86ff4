import Glibc
import GrapevineCore
import Testing

struct VectorTests {
  @Test func `the encoder produces every example in the wire format documentation`() throws {
    let page = try Self.readPage()
    let documented = Self.vectors(in: page)
    #expect(documented.map(\.name) == Vectors.all.map(\.name))
    for (written, made) in zip(documented, Vectors.all) {
      #expect(written.bytes == made.bytes, "\(written.name) is \(Self.hex(made.bytes))")
    }
  }

  @Test func `every documented packet can be decoded`() throws {
    for vector in Self.vectors(in: try Self.readPage()) {
      let bytes = vector.bytes
      guard bytes.first == PacketHeader.magic else { continue }
      let header = try PacketHeader.read(bytes.span, label: Vectors.label)
      #expect(header.sender == MemberKey(Vectors.alice))
      var reader = WireReader(PacketHeader.size..<bytes.count)
      switch header.kind {
      case .heartbeat: #expect(try Heartbeat.read(bytes.span, &reader).memberCount == 64)
      case .digest: try DigestRange.validate(bytes.span, reader)
      case .delta: try Delta.validate(bytes.span, reader)
      case .push:
        _ = try PushHeader.read(bytes.span, &reader)
        try PushHeader.validate(bytes.span, reader)
      case .ping, .ack: _ = try Ping.read(bytes.span, &reader)
      case .pingRequest: _ = try PingRequest.read(bytes.span, &reader)
      case .request: _ = try Inquiry.readRequest(bytes.span, &reader)
      case .reply: _ = try Inquiry.readReply(bytes.span, &reader)
      }
    }
  }

  @Test func `every documented frame can be reassembled`() throws {
    for vector in Self.vectors(in: try Self.readPage()) where vector.name.hasPrefix("frame-") {
      var assembler = FrameAssembler(messageLimit: 1_000)
      var offset = 0
      let bytes = vector.bytes
      let message = try #require(try assembler.next(bytes.span, &offset))
      #expect(offset == bytes.count)
      if vector.name == "frame-continued" { #expect(message.payload == [1, 2, 3, 4]) }
    }
  }

  private static func hex(_ bytes: [UInt8]) -> String {
    bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined(separator: " ")
  }

  /// The fenced blocks that begin with `vector NAME`: each line has hexadecimal bytes, in groups of
  /// any size, and then a comment.
  private static func vectors(in page: String) -> [(name: String, bytes: [UInt8])] {
    var vectors: [(name: String, bytes: [UInt8])] = []
    var name: String?
    var bytes: [UInt8] = []
    for line in page.split(separator: "\n", omittingEmptySubsequences: false) {
      if line.hasPrefix("```vector ") {
        name = String(line.dropFirst(10))
        bytes = []
      } else if line.hasPrefix("```"), let finished = name {
        vectors.append((finished, bytes))
        name = nil
      } else if name != nil {
        // Two spaces separate the bytes from the comment.
        for group in line.split(separator: " ", omittingEmptySubsequences: false) {
          guard let part = Self.decode(group) else { break }
          bytes += part
        }
      }
    }
    return vectors
  }

  /// Decodes `group` as hexadecimal bytes, or returns nil if it is anything else.
  private static func decode(_ group: Substring) -> [UInt8]? {
    let digits = group.compactMap { $0.hexDigitValue }
    guard !digits.isEmpty, digits.count == group.count, digits.count.isMultiple(of: 2) else {
      return nil
    }
    return stride(from: 0, to: digits.count, by: 2).map { UInt8(digits[$0] * 16 + digits[$0 + 1]) }
  }

  /// Reads the current wire format page, or an earlier release's if `WIRE_FORMAT` gives its path.
  private static func readPage(path: String = #filePath) throws -> String {
    let root = "/" + path.split(separator: "/").dropLast(5).joined(separator: "/")
    let file =
      getenv("WIRE_FORMAT").map { String(cString: $0) } ?? "\(root)/docs/internals/wire-format.md"
    let stream = try #require(fopen(file, "r"), "\(file) can't be read")
    defer { fclose(stream) }
    var bytes: [UInt8] = []
    var byte = fgetc(stream)
    while byte != EOF {
      bytes.append(UInt8(truncatingIfNeeded: byte))
      byte = fgetc(stream)
    }
    return String(decoding: bytes, as: UTF8.self)
  }
}
