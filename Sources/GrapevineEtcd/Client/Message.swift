#if Etcd
  import GRPCCore

  /// A Protocol Buffers message without a schema: numbered fields of integers or bytes.
  struct Message: Sendable {
    enum Value: Sendable {
      case integer(UInt64)
      case bytes([UInt8])

      static func message(_ message: Message) -> Value { .bytes(message.encoded) }
    }

    private var fields: [(number: UInt64, value: Value)] = []

    /// The field's value; 0 if it is absent.
    func integer(_ number: UInt64) -> UInt64 {
      for case (number, .integer(let value)) in fields.reversed() { return value }
      return 0
    }

    /// The field's value; empty if it is absent.
    func bytes(_ number: UInt64) -> [UInt8] {
      for case (number, .bytes(let value)) in fields.reversed() { return value }
      return []
    }

    func text(_ number: UInt64) -> String { String(decoding: bytes(number), as: UTF8.self) }

    func message(_ number: UInt64) throws -> Message { try Message(decoding: bytes(number)) }

    func messages(_ number: UInt64) throws -> [Message] {
      var messages: [Message] = []
      for case (number, .bytes(let value)) in fields {
        messages.append(try Message(decoding: value))
      }
      return messages
    }
  }

  extension Message: ExpressibleByDictionaryLiteral {
    /// Creates a message from field numbers and values; repeat a number for a repeated field.
    init(dictionaryLiteral elements: (UInt64, Value)...) {
      fields = elements
    }
  }

  // MARK: Wire format

  extension Message {
    static let malformed = RPCError(code: .dataLoss, message: "the response is malformed")

    init(decoding bytes: [UInt8]) throws {
      var rest = bytes[...]
      while !rest.isEmpty {
        let tag = try rest.readVarint()
        switch tag & 7 {
        case 0: fields.append((tag >> 3, .integer(try rest.readVarint())))
        case 1: _ = try rest.readBytes(8)
        case 2: fields.append((tag >> 3, .bytes(try rest.readBytes(rest.readVarint()))))
        case 5: _ = try rest.readBytes(4)
        default: throw Self.malformed
        }
      }
    }

    var encoded: [UInt8] {
      fields.flatMap { number, value in
        switch value {
        case .integer(let integer): Self.varint(number << 3) + Self.varint(integer)
        case .bytes(let bytes):
          Self.varint(number << 3 | 2) + Self.varint(UInt64(bytes.count)) + bytes
        }
      }
    }

    private static func varint(_ value: UInt64) -> [UInt8] {
      value < 0x80 ? [UInt8(value)] : [UInt8(value & 0x7f) | 0x80] + varint(value >> 7)
    }

    struct Coder: MessageSerializer, MessageDeserializer {
      func serialize<Bytes: GRPCContiguousBytes>(_ message: GrapevineEtcd.Message) -> Bytes {
        Bytes(message.encoded)
      }

      func deserialize(_ bytes: some GRPCContiguousBytes) throws -> GrapevineEtcd.Message {
        try GrapevineEtcd.Message(decoding: bytes.withUnsafeBytes { Array($0) })
      }
    }
  }

  extension ArraySlice<UInt8> {
    fileprivate mutating func readVarint() throws -> UInt64 {
      var value: UInt64 = 0
      for shift in stride(from: 0, to: 64, by: 7) {
        guard let byte = popFirst() else { break }
        value |= UInt64(byte & 0x7f) << shift
        if byte < 0x80 { return value }
      }
      throw Message.malformed
    }

    fileprivate mutating func readBytes(_ size: UInt64) throws -> [UInt8] {
      guard size <= count else { throw Message.malformed }
      defer { self = dropFirst(Int(size)) }
      return Array(prefix(Int(size)))
    }
  }
#endif
