package import GrapevineCore

/// Records the ground truth of a run, which checks compare engines against.
package protocol Recorder: AnyObject {
  /// Records that a process has started.
  func recordStart(_ node: Int, _ engine: Engine)

  /// Records a successful update of a node's own state.
  func recordUpdate(_ node: Int, _ changes: [Change], reading: Instant)

  /// Records an event that an engine has emitted.
  func record(_ event: EngineEvent, by node: Int)

  /// Records the changes of member statuses that an engine has made during an input.
  func recordStatusChanges(of node: Int, _ engine: Engine)

  /// Reads a random member and one of its keys, or returns nil if there is none to read.
  func sampleMember(at node: Int, _ engine: Engine) -> MemberSample?
}

/// A sampled read of one member that a node lists.
package struct MemberSample {
  /// The member's index in the recorder's history.
  package let identity: Int
  /// The progress of the node's replica, or nil if the node doesn't know the member.
  package let progress: Progress?
  /// The sampled key, or nil if no key was read.
  package let key: Key?

  package struct Key {
    package let index: Int
    package let name: String
    /// The version in the node's latest event for this key.
    package let reportedVersion: Version
    /// The entry that the node returned, if any.
    package let entry: Entry?

    package init(index: Int, name: String, reportedVersion: Version, entry: Entry?) {
      (self.index, self.name) = (index, name)
      (self.reportedVersion, self.entry) = (reportedVersion, entry)
    }
  }

  package init(identity: Int, progress: Progress?, key: Key?) {
    (self.identity, self.progress, self.key) = (identity, progress, key)
  }
}
