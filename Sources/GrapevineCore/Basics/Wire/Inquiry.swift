/// The wire format of the requests and replies about versions, locks and checkups.
package enum Inquiry {
  /// Asks which version of the requester's state the receiver has.
  package static let versionTopic: UInt8 = 1
  /// Wraps a request that the receiver must forward to another member.
  package static let relayTopic: UInt8 = 3
  /// Asks whether several locks are free.
  package static let batchTopic: UInt8 = 4
  /// Asks for a vote for a lease.
  package static let leaseTopic: UInt8 = 5
  /// Asks for the receiver's software version.
  package static let echoTopic: UInt8 = 6
  /// Asks for a page of the receiver's report.
  package static let reportTopic: UInt8 = 7
  /// Asks a voter of the roster for its vote.
  package static let voteTopic: UInt8 = 8

  package enum Request: Hashable, Sendable {
    case version
    case locks([LockRequest])
    case lease(LeaseRequest)
    indirect case vote(VoteRequest)
    indirect case echo(Echo)
    case report(checkup: SequenceNumber, page: UInt8)
    /// A request that the receiver forwards to the route's target.
    indirect case relayed(Request, Route)
  }

  /// The target and remaining hops of a relayed request.
  package struct Route: Hashable, Sendable {
    /// The maximum number of relays that a request passes through.
    package static let hopLimit: UInt8 = 2

    package var target: MemberKey
    /// The number of relays that the request may still pass, including the receiver; never 0.
    package var hops: UInt8

    package init(target: MemberKey, hops: UInt8) {
      self.target = target
      self.hops = hops
    }
  }

  package enum Reply: Hashable, Sendable {
    case version(Version)
    case locks([LockReply])
    case lease(LeaseReply)
    indirect case vote(Vote)
    indirect case echo(Echo)
    indirect case report(ReportPage)
  }

  package static func write(
    _ request: Request,
    _ sequence: SequenceNumber,
    to bytes: inout [UInt8]
  ) {
    bytes.appendFixed(UInt64(sequence), size: 4)
    write(request, to: &bytes)
  }

  private static func write(_ request: Request, to bytes: inout [UInt8]) {
    switch request {
    case .version: bytes.append(versionTopic)
    case .locks(let batch):
      bytes.append(batchTopic)
      LockFormat.writeBatchHeader(to: &bytes)
      for lock in batch { LockFormat.write(lock, to: &bytes) }
    case .lease(let lease):
      bytes.append(leaseTopic)
      lease.write(to: &bytes)
    case .vote(let vote):
      bytes.append(voteTopic)
      vote.write(to: &bytes)
    case .echo(let echo):
      bytes.append(echoTopic)
      echo.write(to: &bytes)
    case .report(let checkup, let page):
      bytes.append(reportTopic)
      bytes.appendFixed(UInt64(checkup), size: 4)
      bytes.append(page)
    case .relayed(let inner, let route):
      bytes.append(relayTopic)
      bytes.appendFixed(route.target.rawValue, size: 8)
      bytes.append(route.hops)
      write(inner, to: &bytes)
    }
  }

  package static func write(
    _ reply: Reply,
    _ sequence: SequenceNumber,
    to bytes: inout [UInt8]
  ) {
    bytes.appendFixed(UInt64(sequence), size: 4)
    switch reply {
    case .version(let version):
      bytes.append(versionTopic)
      bytes.appendVarint(version)
    case .locks(let batch):
      bytes.append(batchTopic)
      LockFormat.writeBatchHeader(to: &bytes)
      for lock in batch { LockFormat.write(lock, to: &bytes) }
    case .lease(let lease):
      bytes.append(leaseTopic)
      lease.write(to: &bytes)
    case .vote(let vote):
      bytes.append(voteTopic)
      vote.write(to: &bytes)
    case .echo(let echo):
      bytes.append(echoTopic)
      echo.write(to: &bytes)
    case .report(let page):
      bytes.append(reportTopic)
      page.write(to: &bytes)
    }
  }

  package static func readRequest(
    _ bytes: Span<UInt8>,
    _ reader: inout WireReader
  ) throws(MalformedDatagram) -> (sequence: SequenceNumber, request: Request) {
    let sequence = UInt32(truncatingIfNeeded: try reader.fixed(bytes, size: 4))
    var topic = try reader.byte(bytes)
    var route: Route?
    if topic == relayTopic {
      let target = MemberKey(rawValue: try reader.fixed(bytes, size: 8))
      let hops = try reader.byte(bytes)
      guard (1...Route.hopLimit).contains(hops) else { throw .malformed }
      route = Route(target: target, hops: hops)
      topic = try reader.byte(bytes)
    }
    var request: Request
    switch topic {
    case versionTopic: request = .version
    case batchTopic:
      request = .locks(try LockFormat.readBatch(bytes, &reader, item: LockFormat.readRequest))
    case leaseTopic: request = .lease(try LeaseRequest.read(bytes, &reader))
    case voteTopic: request = .vote(try VoteRequest.read(bytes, &reader))
    case echoTopic: request = .echo(try Echo.read(bytes, &reader))
    case reportTopic:
      let checkup = SequenceNumber(truncatingIfNeeded: try reader.fixed(bytes, size: 4))
      request = .report(checkup: checkup, page: try reader.byte(bytes))
    default: throw .unknownKind
    }
    guard reader.isAtEnd else { throw .malformed }
    if let route { request = .relayed(request, route) }
    return (sequence, request)
  }

  package static func readReply(
    _ bytes: Span<UInt8>,
    _ reader: inout WireReader
  ) throws(MalformedDatagram) -> (sequence: SequenceNumber, reply: Reply) {
    let sequence = UInt32(truncatingIfNeeded: try reader.fixed(bytes, size: 4))
    let reply: Reply
    switch try reader.byte(bytes) {
    case versionTopic: reply = .version(try reader.varint(bytes))
    case batchTopic:
      reply = .locks(try LockFormat.readBatch(bytes, &reader, item: LockFormat.readReply))
    case leaseTopic: reply = .lease(try LeaseReply.read(bytes, &reader))
    case voteTopic: reply = .vote(try Vote.read(bytes, &reader))
    case echoTopic: reply = .echo(try Echo.read(bytes, &reader))
    case reportTopic: reply = .report(try ReportPage.read(bytes, &reader))
    default: throw .unknownKind
    }
    guard reader.isAtEnd else { throw .malformed }
    return (sequence, reply)
  }
}
