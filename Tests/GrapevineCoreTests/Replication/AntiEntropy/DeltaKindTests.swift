import GrapevineCore
import Testing

/// Checks the anti-entropy rules for sending and accepting state, for all small versions.
struct DeltaKindTests {
  private static let small: [Progress] = (0...4 as ClosedRange<Version>).flatMap { version in
    (0...4 as ClosedRange<Version>).map { Progress(version: version, compacted: $0) }
  }

  private static func plainIsAllowed(_ own: Progress, _ replica: Progress) -> Bool {
    let (m, c) = (replica.version, replica.compacted)
    return m == 0 && (c == 0 || c == own.compacted)
      || own.compacted <= m && c <= m
      || own.compacted == c
  }

  @Test func `the sender's choice of entries, snapshot or nothing follows the rule`() {
    for own in Self.small {
      for replica in Self.small {
        for isWhole in [false, true] {
          let expected: DeltaKind
          if Self.plainIsAllowed(own, replica) {
            expected = .incremental
          } else if own.compacted < replica.compacted {
            expected = .nothing
          } else {
            let isAllowed = own.version >= own.compacted && own.version >= replica.version
            expected = isAllowed && isWhole ? .snapshot : .nothing
          }
          let kind = DeltaKind.decide(own: own, isWhole: isWhole, replica: replica)
          #expect(kind == expected, "\(own) to \(replica)")
        }
      }
    }
  }

  @Test func `a replica accepts, refuses or reports a gap according to the rule`() {
    for own in Self.small {
      for base in 0...4 as ClosedRange<Version> {
        for compacted in 0...4 as ClosedRange<Version> {
          let isRefused =
            compacted > max(own.version, own.compacted) && own.version > 0
            || compacted < own.compacted && own.version < own.compacted
          let expected: Acceptance =
            own.version < base ? .gap : isRefused ? .refused : .accepted
          let acceptance = Acceptance.incremental(base: base, compacted: compacted, own: own)
          #expect(acceptance == expected, "\(base), \(compacted) at \(own)")
        }
      }
    }
  }

  @Test func `a snapshot is accepted only if it lowers neither version nor compaction`() {
    for own in Self.small {
      for incoming in Self.small {
        let isCurrent = incoming.version >= own.version && incoming.compacted >= own.compacted
        #expect(Acceptance.snapshot(incoming, own: own) == (isCurrent ? .accepted : .refused))
      }
    }
  }
}
