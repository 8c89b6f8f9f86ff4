/// A lasting condition that an operator should mend.
///
/// A node only reports its problems. They never change what it does.
public struct Problem: Sendable, Hashable {
  /// What is wrong, as one word.
  public let kind: Kind
  /// The member, host, topic, ring or key that is affected; empty for the node as a whole.
  public let subject: String
  /// What is wrong, in words; it can contain text from other members.
  public let cause: String
  /// What to do about it.
  public let cure: String
  /// How long the problem has lasted.
  public package(set) var duration: Duration = .zero

  package init(_ kind: Kind, _ subject: String = "", cause: String, cure: String? = nil) {
    (self.kind, self.subject) = (kind, subject)
    (self.cause, self.cure) = (cause, cure ?? kind.cure)
  }
}

extension Problem: CustomStringConvertible {
  /// The problem on one line, with control characters escaped.
  public var description: String {
    "\(kind)\(subject.isEmpty ? "" : " ")\(subject): \(cause); \(cure)".printable
  }
}

extension Problem {
  package static var otherHostCause: String { "the host is refused: this node admits only its own" }
}
