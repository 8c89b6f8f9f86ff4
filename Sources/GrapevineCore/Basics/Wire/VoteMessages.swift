/// A request for the vote of one of the roster's voters.
package struct VoteRequest: Hashable, Sendable {
  package var roster: Roster
  /// Whether the sender only tests the connection, and must not be remembered.
  package var isPreVote: Bool = false
  /// Whether the sender has a lease under this roster.
  package var hasLease: Bool = false
  /// How long the voter must remember the sender.
  package var memory: TimeAmount = .zero
  package var highestEpoch: LockEpoch = 0
  /// The version of the voter's list that the sender has.
  package var listVersion: UInt64 = 0

  package init(roster: Roster) { self.roster = roster }

  func write(to bytes: inout [UInt8]) {
    bytes.append((isPreVote ? 1 : 0) | (hasLease ? 2 : 0))
    Roster.write(roster, to: &bytes)
    for number in [memory.nanoseconds, highestEpoch, listVersion] { bytes.appendVarint(number) }
  }

  static func read(_ bytes: Span<UInt8>, _ reader: inout WireReader) throws(MalformedDatagram)
    -> VoteRequest
  {
    let flags = try reader.byte(bytes)
    guard flags < 4, let roster = try Roster.read(bytes, &reader) else { throw .malformed }
    var request = VoteRequest(roster: roster)
    (request.isPreVote, request.hasLease) = (flags & 1 != 0, flags & 2 != 0)
    request.memory = .nanoseconds(try reader.varint(bytes))
    request.highestEpoch = try reader.varint(bytes)
    request.listVersion = try reader.varint(bytes)
    return request
  }
}

/// The reply to a ``VoteRequest``, or to a canvass.
package struct Vote: Hashable, Sendable {
  package var roster: Roster?
  package var agrees: Bool = false
  /// Whether the sender has a lease under its roster, or has recently voted for one.
  package var isActive: Bool = false
  /// Whether the sender runs only for one command, and so shouldn't become a voter.
  package var isVisitor: Bool = false
  /// A bit for each of ``Roster/voters`` whose process is known to have ended.
  package var endedVoters: UInt64 = 0
  package var highestEpoch: LockEpoch = 0
  /// The longest time for which the sender remembers an asker.
  package var longestMemory: TimeAmount = .zero
  package var list: AskerChanges = AskerChanges()

  package init(roster: Roster?) { self.roster = roster }

  /// Returns how many changes of the list fit in a packet, after the sequence number and the topic.
  func listCapacity(packetSize: Int) -> Int {
    var bytes: [UInt8] = []
    write(to: &bytes)
    // The list's three numbers can grow to ten bytes each.
    return min(AskerChanges.limit, (packetSize - PacketHeader.size - 5 - bytes.count - 27) / 9)
  }

  func write(to bytes: inout [UInt8]) {
    bytes.append(
      (agrees ? 1 : 0) | (isActive ? 2 : 0) | (isVisitor ? 4 : 0) | (list.hasMore ? 8 : 0)
    )
    Roster.write(roster, to: &bytes)
    for number in [
      endedVoters, highestEpoch, longestMemory.nanoseconds, list.base, list.end, list.listedCount,
    ] {
      bytes.appendVarint(number)
    }
    for change in list.changes {
      bytes.appendFixed(change.member.rawValue, size: 8)
      bytes.append(change.isListed ? 1 : 0)
    }
  }

  static func read(_ bytes: Span<UInt8>, _ reader: inout WireReader) throws(MalformedDatagram)
    -> Vote
  {
    let flags = try reader.byte(bytes)
    guard flags < 16 else { throw .malformed }
    var vote = Vote(roster: try Roster.read(bytes, &reader))
    (vote.agrees, vote.isActive) = (flags & 1 != 0, flags & 2 != 0)
    (vote.isVisitor, vote.list.hasMore) = (flags & 4 != 0, flags & 8 != 0)
    vote.endedVoters = try reader.varint(bytes)
    vote.highestEpoch = try reader.varint(bytes)
    vote.longestMemory = .nanoseconds(try reader.varint(bytes))
    vote.list.base = try reader.varint(bytes)
    vote.list.end = try reader.varint(bytes)
    vote.list.listedCount = try reader.varint(bytes)
    while !reader.isAtEnd {
      guard vote.list.changes.count < AskerChanges.limit else { throw .malformed }
      let member = MemberKey(rawValue: try reader.fixed(bytes, size: 8))
      vote.list.changes.append(.init(member, isListed: try LockFormat.readFlag(bytes, &reader)))
    }
    return vote
  }
}

/// The changes of a voter's list of askers between two of its versions.
package struct AskerChanges: Hashable, Sendable {
  package struct Change: Hashable, Sendable {
    package let member: MemberKey
    package let isListed: Bool

    package init(_ member: MemberKey, isListed: Bool) {
      (self.member, self.isListed) = (member, isListed)
    }
  }

  package var base: UInt64 = 0
  package var end: UInt64 = 0
  /// Whether the list has changed after `end`.
  package var hasMore: Bool = false
  /// The number of members on the whole list.
  package var listedCount: UInt64 = 0
  package var changes: [Change] = []

  /// The most changes in a vote.
  package static var limit: Int { 128 }
}
