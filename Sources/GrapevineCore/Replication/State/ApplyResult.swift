/// What a received section did to a replica.
struct ApplyResult: Sendable {
  /// Whether the section contained anything new.
  var hasProgress = false
  /// Whether the sender has more of the member's state than this node does.
  var isBehind = false
  /// The version on which the section builds, if this node lacks that version.
  var missingBase: Version?
  /// Whether the sender lists the member as live although this node has a tombstone for it.
  var hasTombstone = false
}
