/// Says why a member's value doesn't decode without quoting it, because the reason goes to logs.
struct UndecodableValue: Error, CustomStringConvertible {
  let description: String

  /// Returns nil for the program's own errors, whose text is its own choice.
  init?(_ error: any Error) {
    func place(_ context: DecodingError.Context) -> String {
      let path = context.codingPath.map(\.stringValue).joined(separator: ".")
      return path.isEmpty ? "the value" : "the field “\(path)”"
    }
    switch error {
    case let error as NodeError where error.code == .invalidValue: description = error.reason
    case DecodingError.keyNotFound(let key, let context):
      description = "\(place(context)) lacks “\(key.stringValue)”"
    case DecodingError.typeMismatch(let type, let context),
      DecodingError.valueNotFound(let type, let context):
      description = "\(place(context)) is not a valid \(type)"
    case DecodingError.dataCorrupted(let context): description = "\(place(context)) is invalid"
    default: return nil
    }
  }
}
