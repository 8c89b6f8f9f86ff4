/// The destination of a request's results.
struct RequestOutput: Sendable {
  /// Prints a result.
  let print: @Sendable (SessionLine) throws -> Void
  /// Confirms a change of the node, which the node's own output also shows.
  var confirm: @Sendable (SessionLine) -> Void = { _ in }
  /// The style, standard output and standard error of a command; instructions use none of them.
  var style: ControlLine.Style = .json
  var write: @Sendable ([UInt8]) throws -> Void = { _ in }
  var diagnose: @Sendable (String) -> Void = { _ in }

  /// Returns the output of a command, which confirms changes only in JSON.
  static func command(
    _ style: ControlLine.Style,
    write: @escaping @Sendable ([UInt8]) throws -> Void,
    diagnose: @escaping @Sendable (String) -> Void
  ) -> RequestOutput {
    let print: @Sendable (SessionLine) throws -> Void = {
      try write(Array($0.rendered(isJSON: style == .json).utf8))
    }
    return RequestOutput(
      print: print,
      confirm: { if style == .json { try? print($0) } },
      style: style,
      write: write,
      diagnose: diagnose
    )
  }

  func warn(_ text: String) { diagnose("\(Diagnostics.warningPrefix)\(text)\n") }
}
