/// A lock or version request, together with the members that must answer it.
package struct InquiryBatch: Sendable {
  let request: Inquiry.Request
  /// The sequence number that the replies carry.
  let sequence: SequenceNumber
  /// The members to ask.
  let members: [MemberKey]

  /// The maximum number of members that are asked in one batch.
  package static let memberLimit = 64
  /// The delay between batches.
  static let pause = TimeAmount.milliseconds(5)
  /// The minimum time to wait for a direct reply.
  static let minimumTimeout = TimeAmount.milliseconds(250)

  init(_ request: Inquiry.Request, _ sequence: SequenceNumber, _ members: [MemberKey]) {
    self.request = request
    self.sequence = sequence
    self.members = members
  }
}

extension LocalNode {
  /// How long to wait for a direct reply before using relays.
  var directReplyTimeout: TimeAmount {
    max(InquiryBatch.minimumTimeout, 2 * roundTrip) + delayAllowance
  }

  /// Sends a request to a member or a relay, on behalf of `requester` if one is given.
  mutating func send(
    _ request: Inquiry.Request,
    _ sequence: SequenceNumber,
    as requester: MemberKey? = nil,
    to target: Endpoint
  ) {
    metrics.requestsOut += 1
    sendIfItFits(.request, to: target, as: requester) { Inquiry.write(request, sequence, to: &$0) }
  }

  /// Sends a reply, on behalf of `member` if one is given.
  mutating func send(
    _ reply: Inquiry.Reply,
    _ sequence: SequenceNumber,
    as member: MemberKey? = nil,
    to target: Endpoint
  ) {
    sendIfItFits(.reply, to: target, as: member) { Inquiry.write(reply, sequence, to: &$0) }
  }

  /// Queues a packet unless it exceeds `maximumPacketSize`.
  ///
  /// A relayed batch may come from a member that allows larger packets than this node does.
  private mutating func sendIfItFits(
    _ kind: PacketKind,
    to target: Endpoint,
    as sender: MemberKey?,
    _ write: (inout [UInt8]) -> Void
  ) {
    var end = 0
    let start = send(kind, to: target, as: sender) { bytes in
      write(&bytes)
      end = bytes.count
    }
    if let start, end - start > configuration.maximumPacketSize { outbox.packets.removeLast() }
  }
}
