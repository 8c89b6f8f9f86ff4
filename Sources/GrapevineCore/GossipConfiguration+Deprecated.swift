// Deprecated aliases that keep the former names of settings working.

extension GossipConfiguration {
  /// How long a member tombstone is kept.
  @available(*, deprecated, renamed: "memberTombstoneLifetime")
  public var graveLifetime: Duration {
    get { memberTombstoneLifetime }
    set { memberTombstoneLifetime = newValue }
  }

  /// The maximum number of member tombstones that are kept.
  @available(*, deprecated, renamed: "memberTombstoneLimit")
  public var graveLimit: Int {
    get { memberTombstoneLimit }
    set { memberTombstoneLimit = newValue }
  }

  /// How many intervals the suspicion of a single observer must last.
  @available(*, deprecated, renamed: "singleSuspicionGrace")
  public var loneAccuserGrace: Int {
    get { singleSuspicionGrace }
    set { singleSuspicionGrace = newValue }
  }

  /// For how many intervals an observer is slower to suspect a member that refuted it.
  @available(*, deprecated, renamed: "flapPenaltySpan")
  public var cautionSpan: Int {
    get { flapPenaltySpan }
    set { flapPenaltySpan = newValue }
  }

  /// The maximum number of concurrent calls of `waitForReplication`.
  @available(*, deprecated, renamed: "replicationWaitLimit")
  public var spreadLimit: Int {
    get { replicationWaitLimit }
    set { replicationWaitLimit = newValue }
  }
}

extension InvalidConfiguration {
  private static let renamedSettings = [
    (former: "gossip.graveLifetime", current: "gossip.memberTombstoneLifetime"),
    (former: "gossip.graveLimit", current: "gossip.memberTombstoneLimit"),
    (former: "gossip.loneAccuserGrace", current: "gossip.singleSuspicionGrace"),
    (former: "gossip.cautionSpan", current: "gossip.flapPenaltySpan"),
    (former: "gossip.spreadLimit", current: "gossip.replicationWaitLimit"),
  ]

  /// Returns the ``name`` to report for a setting.
  ///
  /// A renamed setting keeps its former name, because programs may compare against that name.
  static func stableName(of setting: String) -> String {
    renamedSettings.first { $0.current == setting }?.former ?? setting
  }

  /// The setting's current name, for messages.
  package var currentName: String {
    Self.renamedSettings.first { $0.former == name }?.current ?? name
  }
}
