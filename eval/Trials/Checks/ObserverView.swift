import GrapevineCore

/// One process's view of all members, reconstructed from the events that it emitted.
struct ObserverView {
  private var members: [MemberView] = []
  /// The identities that have appeared in events, in order of first appearance.
  private(set) var known: [Int] = []
  /// For each name, the identity that is currently listed, if any.
  private var listedIdentities: [Int?] = []
  /// For each name, the highest generation ever listed plus one, or zero if there was none.
  private var generations: [UInt64] = []

  subscript(identity: Int) -> MemberView {
    get { identity < members.count ? members[identity] : MemberView() }
    _modify {
      if identity >= members.count {
        let missing = identity - members.count + 1
        members.append(contentsOf: repeatElement(MemberView(), count: missing))
      }
      yield &members[identity]
    }
  }

  func listedIdentity(_ nameIndex: Int) -> Int? {
    nameIndex < listedIdentities.count ? listedIdentities[nameIndex] : nil
  }

  /// Returns the highest generation listed under the name, or nil if there was none.
  func generation(_ nameIndex: Int) -> UInt64? {
    nameIndex < generations.count && generations[nameIndex] > 0
      ? generations[nameIndex] - 1 : nil
  }

  mutating func show(_ identity: Int, _ nameIndex: Int, generation: UInt64) {
    while listedIdentities.count <= nameIndex { listedIdentities.append(nil) }
    while generations.count <= nameIndex { generations.append(0) }
    if self[identity].phase == .unknown { known.append(identity) }
    // The tombstone is gone, so the node learns the member's state from scratch.
    if self[identity].phase == .replaced { self[identity].forgetState() }
    listedIdentities[nameIndex] = identity
    generations[nameIndex] = max(generations[nameIndex], generation &+ 1)
    self[identity].phase = .live
    // Without a member tombstone, the node no longer knows that the member left.
    self[identity].hasLeft = false
  }

  mutating func hide(_ identity: Int, _ nameIndex: Int, _ phase: MemberView.Phase) {
    if self.listedIdentity(nameIndex) == identity { listedIdentities[nameIndex] = nil }
    // Forget the generation of an expired name. A process whose clock stepped back may now reuse
    // the name with a lower generation.
    if phase == .expired { generations[nameIndex] = 0 }
    self[identity].phase = phase
    if phase == .expired {
      self[identity].forgetState()
    } else {
      self[identity].forgetLiveKeys()
    }
  }
}

/// One process's view of one identity, reconstructed from its events.
struct MemberView {
  enum Phase {
    case unknown
    case live
    case down
    case left
    case expired
    case replaced

    /// Whether the node lists the member.
    var isListed: Bool { self == .live || self == .down || self == .left }
  }

  var phase = Phase.unknown
  /// Whether the member has left, in which case it must not return while its tombstone exists.
  var hasLeft = false
  private(set) var liveCount = 0
  /// For each key index, the last reported version and a live flag, as `version << 1 | isLive`.
  private var keys: [UInt64] = []

  var keyCount: Int { keys.count }

  func version(of key: Int) -> Version { key < keys.count ? keys[key] >> 1 : 0 }

  func isLive(_ key: Int) -> Bool { key < keys.count && keys[key] & 1 == 1 }

  mutating func record(_ key: Int, version: Version, isLive: Bool) {
    while keys.count <= key { keys.append(0) }
    liveCount += (isLive ? 1 : 0) - (keys[key] & 1 == 1 ? 1 : 0)
    keys[key] = version << 1 | (isLive ? 1 : 0)
  }

  /// Marks all keys as not live but keeps their versions, so that stale entries are still detected.
  mutating func forgetLiveKeys() {
    for key in keys.indices { keys[key] &= ~1 }
    liveCount = 0
  }

  /// Clears all keys, because a member that rejoins after expiry is learned from scratch.
  mutating func forgetState() {
    keys = []
    liveCount = 0
  }
}
