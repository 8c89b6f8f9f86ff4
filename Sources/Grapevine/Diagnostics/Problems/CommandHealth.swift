import GrapevineCore
import GrapevineTransport

/// Lists the problem of a command that `grapevine` runs, for as long as this object exists.
package final class CommandHealth: Sendable {
  private let kind: Problem.Kind
  private let name: String
  private let cure: String
  private let board: ProblemBoard
  private let commands: Locked<[ProblemList.Key]>?

  /// Several watchers can follow one key, but a handler shares its problem with the library.
  private var key: ProblemList.Key {
    .init(kind, name, variant: kind == .handler ? "" : "\(ObjectIdentifier(self))")
  }

  /// Registers a command of a `kind` such as `check`, under the name of its key, topic or election.
  package init(_ kind: String, _ name: String, cure: String, on node: Node) {
    (self.kind, self.name, self.cure) = (Problem.Kind(rawValue: kind), name, cure)
    (board, commands) = (node.log.problems, node.statusRoutes?.commands)
    commands?.withLock { $0.append(key) }
  }

  deinit {
    show(nil)
    commands?.withLock { [key] in $0.removeAll { $0 == key } }
  }

  /// Lists the command's problem; nil means that the command works.
  package func show(_ cause: String?) {
    guard let cause else { return board.end(key) }
    board.record(Problem(kind, name, cause: cause, cure: cure), variant: key.variant, .lasting)
  }
}
