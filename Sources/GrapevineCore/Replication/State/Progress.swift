/// A replica's position in a member's history.
///
/// The position determines which updates may be sent to the replica, and which it may accept.
package struct Progress: Hashable, Sendable {
  package var version: Version
  package var compacted: Version

  package init(version: Version, compacted: Version) {
    self.version = version
    self.compacted = compacted
  }

  /// The progress of an empty replica.
  package static let none = Progress(version: 0, compacted: 0)

  /// Returns whether this is ahead of `other`, comparing versions first and then compaction bounds.
  package func isAhead(of other: Progress) -> Bool {
    version > other.version || (version == other.version && compacted > other.compacted)
  }
}
