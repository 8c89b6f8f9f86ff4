internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

/// Errors for unknown names, failed joins and name conflicts.
extension CommandError {
  /// Creates the error for a `word` that is not in `names`, and lists the first ten names.
  init(_ subject: String = "there is", missing kind: String, _ word: String, among names: [String])
  {
    let list = names.prefix(10).joined(separator: ", ") + (names.count > 10 ? ", …" : "")
    let advice = names.isEmpty ? "it has no \(kind)s" : "the \(kind)s are \(list)"
    let hint = Suggestion.hint(word, among: names)
    self.init("\(subject) no \(kind) “\(Argument(word))”\(hint): \(advice)")
  }

  init(joining failures: [AddressFailure], within limit: Duration) {
    let reasons =
      failures.isEmpty ? [SearchObstacle.blockedPeer.rawValue] : failures.map(\.description)
    let lines = reasons.map { "\n  \($0)" }.joined()
    let isFinal = failures.contains { $0.reason == .notJoined(.untrustedNetwork) }
    self.init("no node could be joined\(isFinal ? "" : " within \(limit.text)"):\(lines)")
  }

  /// Creates the error for a name conflict; nil unless the node lost its name to another process.
  init?(nameConflictOf node: Node) {
    guard case .nameTaken(let winner) = node.status else { return nil }
    let name = "\(winner)".printable
    self.init("the live member \(name) has this node's name; choose another with --name")
  }
}
