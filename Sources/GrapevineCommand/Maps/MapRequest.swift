internal import GrapevineCommandLine

/// What `grapevine map` is asked to do.
struct MapRequest: Sendable, Equatable {
  enum Action: String, Sendable, CaseIterable {
    case get, set, delete, watch
  }

  let action: Action
  let name: String
  let key: String?
  let value: [UInt8]
  let timeout: Duration

  /// Checks at least two operands, and reads standard input if the value is `-`.
  init(_ options: CommandOptions) throws {
    let words = options.operands + options.trailing
    guard let action = Action(rawValue: "\(words[0])") else {
      throw UsageError(unknown: "action", "\(words[0])", among: Action.allCases.map(\.rawValue))
    }
    let (counts, form): (ClosedRange<Int>, String) =
      switch action {
      case .get: (2...3, "MAP [KEY]")
      case .set: (4...4, "MAP KEY VALUE")
      case .delete: (3...3, "MAP KEY")
      case .watch: (2...2, "MAP")
      }
    guard counts ~= words.count else { throw UsageError("the command is map \(action) \(form)") }
    (self.action, name, timeout) = (action, try words[1].operandText(), options.timeout)
    key = try words.dropFirst(2).first?.operandText()
    value = try options.payload(at: 3)
  }
}
