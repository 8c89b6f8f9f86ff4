package import GrapevineCommandLine

/// The entry point of the `node` command, which the programs `grapevine` and `eval` share.
package struct NodeProgram: Sendable, Equatable {
  /// The program's name in help and error messages.
  let name: String
  /// The command that a user types to run the program.
  let command: String

  package init(name: String, command: String) {
    (self.name, self.command) = (name, command)
  }

  package var help: String { NodeHelp.help(of: self).text(of: name) }

  /// Runs a node until it has left, and returns the exit status.
  ///
  /// `arguments` are the arguments that follow `node`.
  package func run(_ arguments: [Argument]) throws -> CInt {
    try NodeSession.run(NodeOptions(arguments: arguments, of: self))
  }
}
