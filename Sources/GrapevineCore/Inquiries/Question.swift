/// A question that only the members themselves can answer.
package struct Question: Sendable {
  let request: Inquiry.Request
  /// What the answers are known by.
  let sequence: SequenceNumber
  /// Who is to be asked.
  let members: [MemberKey]

  /// The most members that one question goes to at a time.
  package static let chunk = 64
  /// The time until the next ones are asked.
  static let pause: UInt64 = 5_000_000
  /// The shortest wait for a direct answer.
  static let patience: UInt64 = 250_000_000

  init(_ request: Inquiry.Request, _ sequence: SequenceNumber, _ members: [MemberKey]) {
    self.request = request
    self.sequence = sequence
    self.members = members
  }
}

extension LocalNode {
  /// How long an answer is waited for before others are asked to get it.
  var questionPatience: UInt64 { max(Question.patience, 2 * roundTrip) }

  /// Sends a question to a member or to one that passes it on; `asker` is this node if it is nil.
  mutating func send(
    _ request: Inquiry.Request,
    _ sequence: SequenceNumber,
    as asker: MemberKey? = nil,
    to target: Endpoint
  ) {
    metrics.requestsOut += 1
    sendIfItFits(.request, to: target, as: asker) { Inquiry.write(request, sequence, to: &$0) }
  }

  /// Answers a question, in the name of another member if `member` says so.
  mutating func send(
    _ reply: Inquiry.Reply,
    _ sequence: SequenceNumber,
    as member: MemberKey? = nil,
    to target: Endpoint
  ) {
    sendIfItFits(.reply, to: target, as: member) { Inquiry.write(reply, sequence, to: &$0) }
  }

  /// A relayed batch may come from a member that allows larger packets than this node.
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
