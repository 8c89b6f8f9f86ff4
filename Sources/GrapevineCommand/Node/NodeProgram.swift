package import GrapevineCommandLine

/// A program that has the command `node`.
package struct NodeProgram: Sendable, Equatable {
  /// What help and errors call it.
  let name: String
  /// What a person types to run it.
  let command: String

  package init(name: String, command: String) {
    (self.name, self.command) = (name, command)
  }

  package var help: String { NodeHelp.text(of: self) }

  /// Runs a node with the arguments behind `node` until it has left; returns the exit status.
  package func run(_ arguments: [Argument]) throws -> CInt {
    try NodeSession.run(NodeOptions(arguments: arguments, of: self))
  }
}
