public import GrapevineCore

/// The error that a node's methods throw.
public struct NodeError: Error, Sendable {
  /// The kind of failure.
  ///
  /// When you switch over the code, include a `default` case: later versions may add codes.
  public let code: Code
  /// The value that can't be used, such as an address, a key or a setting.
  public let value: String
  /// A description of the problem and how to fix it.
  public let reason: String
  /// For ``Code/joinFailed``, why each address failed; otherwise empty.
  public let failures: [AddressFailure]
  /// For ``Code/leaveFailed``, ``Code/replicationIncomplete`` and ``Code/sendFailed``, the members
  /// that didn't acknowledge the leave, the version or the message; otherwise empty.
  public let members: [MemberID]
  /// The underlying error, such as a ``/GrapevineCore/StateError`` or an
  /// ``/GrapevineCore/InvalidConfiguration``; nil if there is none.
  public let cause: (any Error)?
  /// Whether the message of a failed `send`, or of an `ask` to one member or key, may have reached
  /// its handler.
  ///
  /// If this is false, the message wasn't handled and never will be, so it is safe to repeat.
  public internal(set) var mayHaveBeenHandled: Bool = false

  /// For ``Code/sendFailed``, why the call to the member failed; otherwise nil.
  public var callFailure: ClusterMessage.Failure? { cause as? ClusterMessage.Failure }

  package init(
    _ code: Code,
    value: String,
    reason: String,
    failures: [AddressFailure] = [],
    members: [MemberID] = [],
    cause: (any Error)? = nil
  ) {
    self.code = code
    self.value = value
    self.reason = reason
    self.failures = failures
    self.members = members
    self.cause = cause
  }
}

extension NodeError {
  /// A kind of failure.
  public struct Code: Hashable, Sendable {
    private enum Kind: String {
      case invalidConfiguration
      case addressInUse
      case addressUnavailable
      case permissionDenied
      case systemFailure
      case invalidChange
      case joinFailed
      case leaveFailed
      case replicationIncomplete
      case invalidTransition
      case sizeNotReached
      case keysMissing
      case lockNotHeld
      case unknownMember
      case invalidMessage
      case invalidValue
      case queueFull
      case sendFailed
      case notHandled
      case unreached
      case busy
      case nameTaken
      case left
      case closed
      case cancelled
    }

    private let kind: Kind

    /// A setting is invalid; the cause, if any, is an ``/GrapevineCore/InvalidConfiguration``.
    public static let invalidConfiguration = Code(kind: .invalidConfiguration)
    /// Another socket already uses the port.
    public static let addressInUse = Code(kind: .addressInUse)
    /// This machine doesn't have the address to bind or advertise.
    public static let addressUnavailable = Code(kind: .addressUnavailable)
    /// The process isn't allowed to bind the address.
    public static let permissionDenied = Code(kind: .permissionDenied)
    /// Another system call failed; the cause has its error number.
    public static let systemFailure = Code(kind: .systemFailure)
    /// A key, a value or another argument is invalid or exceeds a limit.
    ///
    /// The cause, if any, is a ``/GrapevineCore/StateError``.
    public static let invalidChange = Code(kind: .invalidChange)
    /// No address could be joined; ``NodeError/failures`` says why each one failed.
    public static let joinFailed = Code(kind: .joinFailed)
    /// The node has left, but none of the live members that it notified acknowledged the leave.
    public static let leaveFailed = Code(kind: .leaveFailed)
    /// The timeout expired before all live members had replicated a version.
    public static let replicationIncomplete = Code(kind: .replicationIncomplete)
    /// The node can't change from its current shard state to the requested one; the cause is a
    /// `StateTransitionError`.
    public static let invalidTransition = Code(kind: .invalidTransition)
    /// The timeout expired before enough members were live.
    public static let sizeNotReached = Code(kind: .sizeNotReached)
    /// The timeout expired before the awaited member was live and had the requested keys.
    public static let keysMissing = Code(kind: .keysMissing)
    /// The timeout expired before the node held the lock.
    public static let lockNotHeld = Code(kind: .lockNotHeld)
    /// The node knows no other member with this name.
    public static let unknownMember = Code(kind: .unknownMember)
    /// A topic is empty or too long, or a payload is too large.
    public static let invalidMessage = Code(kind: .invalidMessage)
    /// A value can't be encoded or decoded.
    public static let invalidValue = Code(kind: .invalidValue)
    /// The node's message queue is full; the reason names the setting that limits it.
    public static let queueFull = Code(kind: .queueFull)
    /// The member didn't accept the message, or didn't answer it; the cause is a
    /// ``/GrapevineCore/ClusterMessage/Failure``.
    public static let sendFailed = Code(kind: .sendFailed)
    /// A question about a key reached no handler; the reason says what stood in the way.
    public static let notHandled: Code = Code(kind: .notHandled)
    /// A message has reached no other member, because the node is still joining or is cut off.
    public static let unreached: Code = Code(kind: .unreached)
    /// Too many calls of this kind are in progress.
    public static let busy = Code(kind: .busy)
    /// Another live process has taken the node's name, so this node has stopped permanently.
    public static let nameTaken = Code(kind: .nameTaken)
    /// The node has left its cluster.
    public static let left = Code(kind: .left)
    /// The node was closed.
    public static let closed = Code(kind: .closed)
    /// The waiting task was cancelled.
    public static let cancelled = Code(kind: .cancelled)
  }
}

extension NodeError.Code: CustomStringConvertible {
  /// The code's name, such as `addressInUse`.
  public var description: String { kind.rawValue }
}

extension NodeError: CustomStringConvertible {
  /// The offending value and the reason, then a line for each address that failed.
  ///
  /// Control characters and invisible characters are escaped, as in `\r`. Very long texts are cut.
  public var description: String {
    let text = "“\(value.shortened(to: 300))”: \(reason.shortened(to: 2_000))"
    return failures.reduce(text.printable) { "\($0)\n  \($1)" }
  }
}

extension NodeError {
  static func closed(_ name: String) -> NodeError {
    NodeError(.closed, value: name, reason: "the node is closed: start a new one to go on")
  }

  static func left(_ name: String) -> NodeError {
    NodeError(.left, value: name, reason: "the node has left: start a new one to rejoin")
  }

  static func lockNotHeld(_ key: String, isTakenHere: Bool) -> NodeError {
    NodeError(
      .lockNotHeld,
      value: key,
      reason: isTakenHere
        ? "timed out, because another `lock` or a `serve` call of this node has the key"
        : "timed out before this node owned and held the key"
    )
  }

  static func cancelled(_ name: String) -> NodeError {
    NodeError(.cancelled, value: name, reason: "the waiting task was cancelled")
  }

  init(_ error: InvalidConfiguration) {
    self.init(
      .invalidConfiguration,
      value: error.value,
      reason: error.problem.map { "\(error.name) can't be used, as \($0)" }
        ?? "\(error.name) must be \(error.rule)",
      cause: error
    )
  }

  /// Wraps the engine's error for a rejected change; `name` is the node's name.
  init(_ error: StateError, name: String) {
    let code: Code
    let value: String
    switch error {
    case .emptyKey: (code, value) = (.invalidChange, "")
    case .keyTooLong(let key, _, _), .reservedKey(let key), .valueTooLarge(let key, _, _),
      .timeToLiveNotPositive(let key, _):
      (code, value) = (.invalidChange, key)
    case .tooManyEntries(let limit): (code, value) = (.invalidChange, "\(limit)")
    case .hasLeft: (code, value) = (.left, name)
    case .nameTaken(let winner): (code, value) = (.nameTaken, winner.description)
    }
    self.init(code, value: value, reason: Self.reason(for: error), cause: error)
  }

  /// Describes `error` without its key, because ``description`` already begins with the key.
  private static func reason(for error: StateError) -> String {
    switch error {
    case .keyTooLong(_, let size, let limit):
      "the key has \(size) bytes: at most \(limit) are allowed"
    case .reservedKey: "the key begins with “\(ReservedKeys.prefix)”, which is reserved"
    case .valueTooLarge(_, let size, let limit):
      "the value has \(size) bytes: at most \(limit) are allowed"
    case .timeToLiveNotPositive(_, let timeToLive):
      "the time to live is \(timeToLive): it must be positive"
    case .emptyKey, .tooManyEntries, .hasLeft, .nameTaken: error.description
    }
  }
}
