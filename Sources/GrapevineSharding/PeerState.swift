/// A member's role in sharding, which determines whether it owns keys.
///
/// A member starts as a viewer. It changes to `participant` when it is ready to own keys. Before it
/// leaves, it changes to `terminating` and hands its keys over. The transitions are one-way; a
/// restarted member is a viewer again.
public enum PeerState: UInt8, Sendable, Hashable, CaseIterable {
  /// The member owns no keys.
  case viewer = 0
  /// The member owns keys.
  case participant = 1
  /// The member still owns keys for reading while others take them over.
  case terminating = 2
}

extension PeerState {
  /// Whether a member in this state owns keys for `operation`.
  public func isEligible(for operation: ShardOperation) -> Bool {
    switch operation {
    case .read: self != .viewer
    case .readWrite: self == .participant
    }
  }

  /// Checks that a member in this state may change to `other`.
  ///
  /// - Throws: ``StateTransitionError`` unless this is a change from viewer to participant or from
  ///   participant to terminating.
  public func checkTransition(to other: PeerState) throws(StateTransitionError) {
    switch (self, other) {
    case (.viewer, .participant), (.participant, .terminating): break
    default: throw StateTransitionError(from: self, to: other)
    }
  }
}

extension PeerState: CustomStringConvertible, LosslessStringConvertible {
  /// The state's name: `viewer`, `participant` or `terminating`.
  public var description: String {
    switch self {
    case .viewer: "viewer"
    case .participant: "participant"
    case .terminating: "terminating"
    }
  }

  /// Creates the state with this name; nil if there is none.
  public init?(_ description: String) {
    guard let state = Self.allCases.first(where: { $0.description == description }) else {
      return nil
    }
    self = state
  }
}

extension PeerState: Codable {
  /// Decodes the state from its name.
  public init(from decoder: any Decoder) throws {
    let container = try decoder.singleValueContainer()
    let name = try container.decode(String.self)
    guard let state = PeerState(name) else {
      throw DecodingError.dataCorruptedError(
        in: container,
        debugDescription: "unknown state \"\(name)\""
      )
    }
    self = state
  }

  /// Encodes the state as its name.
  public func encode(to encoder: any Encoder) throws {
    var container = encoder.singleValueContainer()
    try container.encode(description)
  }
}

/// A change of state that is not allowed.
public struct StateTransitionError: Error, Hashable, Sendable, CustomStringConvertible {
  /// The member's current state, which stays unchanged.
  public let from: PeerState
  /// The state that was requested.
  public let to: PeerState

  /// Creates the error.
  public init(from: PeerState, to: PeerState) {
    self.from = from
    self.to = to
  }

  /// A description that names both states.
  public var description: String { "invalid transition from \(from) to \(to)" }
}

/// The kind of access to a key, which determines the peers that are eligible to own it.
public enum ShardOperation: Sendable, Hashable, CaseIterable, CustomStringConvertible {
  /// Reading, for which participants and terminating members are eligible.
  case read
  /// Reading and writing, for which only participants are eligible.
  case readWrite

  /// The operation's name.
  public var description: String {
    switch self {
    case .read: "read"
    case .readWrite: "readWrite"
    }
  }
}
