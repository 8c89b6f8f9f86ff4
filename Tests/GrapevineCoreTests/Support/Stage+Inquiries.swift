import GrapevineCore
import Testing

extension Stage {
  /// Sends a member's request to the node, and returns the reply.
  mutating func ask(_ index: Int, _ request: Inquiry.Request) throws -> Inquiry.Reply {
    forget()
    var body: [UInt8] = []
    Inquiry.write(request, 7, to: &body)
    send(index, .request, body)
    let packet = try #require(packets(.reply, to: index).last)
    var reader = WireReader(PacketHeader.size..<packet.bytes.count)
    return try Inquiry.readReply(packet.bytes.span, &reader).reply
  }
}
