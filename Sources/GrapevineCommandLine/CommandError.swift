/// Why a command failed although its arguments were right; the exit status is 1.
package struct CommandError: Error, Equatable, CustomStringConvertible {
  package let description: String

  package init(_ description: String) {
    self.description = description
  }

  /// Does something that can fail, and puts `failure` in front of the reason if it does.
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
