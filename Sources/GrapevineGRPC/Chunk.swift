#if GRPC
  import GRPCCore

  extension MethodDescriptor {
    /// `rpc Stream(stream Chunk) returns (stream Chunk)`; each call carries one gossip stream.
    static let gossip = MethodDescriptor(
      fullyQualifiedService: "grapevine.v1.Gossip",
      method: "Stream"
    )
  }

  /// Encodes bytes as the Protocol Buffers `message Chunk { bytes data = 1; }`.
  struct ChunkCoder: MessageSerializer, MessageDeserializer {
    func serialize<Bytes: GRPCContiguousBytes>(_ data: [UInt8]) -> Bytes {
      Bytes(Self.head(size: data.count) + data)
    }

    func deserialize(_ message: some GRPCContiguousBytes) throws -> [UInt8] {
      try message.withUnsafeBytes { bytes in
        guard !bytes.isEmpty else { return [] }
        // Skip the tag and the varint length, which ends at the first byte whose high bit is clear.
        let data = bytes.dropFirst().drop { $0 >= 0x80 }.dropFirst()
        guard bytes[..<data.startIndex].elementsEqual(Self.head(size: data.count)) else {
          throw RPCError(code: .invalidArgument, message: "a message is not a Chunk")
        }
        return Array(UnsafeRawBufferPointer(rebasing: data))
      }
    }

    /// Returns the tag of field 1, followed by its length as a varint.
    private static func head(size: Int) -> [UInt8] {
      var (head, rest): ([UInt8], Int) = ([0x0A], size)
      while rest >= 0x80 {
        head.append(UInt8(truncatingIfNeeded: rest) | 0x80)
        rest >>= 7
      }
      return head + [UInt8(rest)]
    }
  }
#endif
