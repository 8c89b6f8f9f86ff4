/// The voters whose agreement gives a lease for default locks.
///
/// A roster usually has one set of voters. It has several while the voters change.
package struct Roster: Hashable, Sendable {
  package struct VoterSet: Hashable, Sendable, Comparable {
    package var number: UInt64
    /// The first one breaks a tie.
    package var voters: [MemberKey]

    package init(number: UInt64, voters: [MemberKey]) {
      (self.number, self.voters) = (number, voters)
    }

    package static func < (first: VoterSet, second: VoterSet) -> Bool {
      guard first.number == second.number else { return first.number < second.number }
      return first.voters.lexicographicallyPrecedes(second.voters)
    }

    /// Returns whether `votes` has most of the voters, or half of them with the first.
    func hasMajority(_ votes: [MemberKey]) -> Bool {
      let twice = 2 * voters.count(where: votes.contains)
      return twice > voters.count
        || twice == voters.count
          && (votes.contains(voters[0]) || Mutation.rosterIgnoresTie.isEnabled)
    }
  }

  /// The epoch at which the roster was founded; never zero.
  package var founding: LockEpoch
  /// In ascending order; never empty.
  package var sets: [VoterSet]

  /// The most voters in a set.
  package static var voterLimit: Int { 5 }
  /// The most sets in a roster, which must leave room for a list in the smallest packet.
  package static var setLimit: Int { 6 }

  package init(founding: LockEpoch, sets: [VoterSet]) {
    (self.founding, self.sets) = (founding, sets)
  }

  var newest: VoterSet { sets[sets.count - 1] }

  /// The voters of all sets, sorted.
  package var voters: [MemberKey] { Set(sets.flatMap(\.voters)).sorted() }

  /// Returns the sets of both rosters, less those that either has dropped.
  func merging(_ other: Roster) -> Roster {
    let first = max(sets[0], other.sets[0])
    return Roster(founding: founding, sets: Set(sets + other.sets).filter { $0 >= first }.sorted())
  }

  static func write(_ roster: Roster?, to bytes: inout [UInt8]) {
    bytes.appendVarint(roster?.founding ?? 0)
    guard let sets = roster?.sets else { return }
    bytes.append(UInt8(sets.count))
    for set in sets {
      bytes.appendVarint(set.number)
      bytes.append(UInt8(set.voters.count))
      for voter in set.voters { bytes.appendFixed(voter.rawValue, size: 8) }
    }
  }

  static func read(_ bytes: Span<UInt8>, _ reader: inout WireReader) throws(MalformedDatagram)
    -> Roster?
  {
    var roster = Roster(founding: try reader.varint(bytes), sets: [])
    guard roster.founding > 0 else { return nil }
    for _ in 0..<(try readCount(upTo: setLimit, bytes, &reader)) {
      var set = VoterSet(number: try reader.varint(bytes), voters: [])
      for _ in 0..<(try readCount(upTo: voterLimit, bytes, &reader)) {
        let voter = MemberKey(rawValue: try reader.fixed(bytes, size: 8))
        guard !set.voters.contains(voter) else { throw .malformed }
        set.voters.append(voter)
      }
      guard roster.sets.allSatisfy({ $0 < set }) else { throw .malformed }
      roster.sets.append(set)
    }
    return roster
  }

  private static func readCount(upTo limit: Int, _ bytes: Span<UInt8>, _ reader: inout WireReader)
    throws(MalformedDatagram) -> Int
  {
    let count = Int(try reader.byte(bytes))
    guard (1...limit).contains(count) else { throw .malformed }
    return count
  }
}
