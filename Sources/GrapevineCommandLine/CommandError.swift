/// A runtime failure of a command whose arguments were valid; the exit status is 1.
package struct CommandError: Error, Equatable, CustomStringConvertible {
  package let description: String

  package init(_ description: String) {
    self.description = description
  }

  /// Runs `body`, and rethrows any error as a ``CommandError`` prefixed with `failure`.
  package static func explaining<Result>(
    _ failure: @autoclosure () -> String,
    _ body: () throws -> Result
  ) throws -> Result {
    do {
      return try body()
    } catch {
      throw CommandError("\(failure()): \(error)")
    }
  }
}
