internal import Glibc
internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

// Parses the arguments of the commands that change a node or contact other members.
extension Request {
  /// Checks the operands, and reads standard input if the payload is `-`.
  init(_ command: Subcommand, _ options: CommandOptions) throws {
    let words = options.operands + options.trailing
    switch (command, words.count) {
    case (.set, 2): self = try .set(key: words[0].operandText(), value: options.payload())
    case (.delete, 1): self = try .delete(key: words[0].operandText())
    case (.leave, 0): self = .leave
    case (.reload, 0):
      let variables = OptionVariables(variables: OptionVariables.environment)
      self = try .reload(
        keyFile: variables.value(of: "--key-file").operandText(),
        mode: variables.value(of: "--encryption").operandText()
      )
    case (.reach, 1): self = try .reach(name: words[0].operandText(), timeout: options.timeout)
    case (.map, 2...4): self = try .map(MapRequest(options))
    case (.recover, 0): self = .recover(timeout: options.timeout)
    case (.broadcast, 1...2), (.ask, 1...2):
      let topic = try words[0].operandText()
      do { try MessageRefusal.check(topic: topic) } catch { throw UsageError("\(error)") }
      let (names, keys, timeout) = (options.recipients, options.keys, options.timeout)
      guard names.isEmpty || keys.isEmpty else {
        throw UsageError("--to and --key both choose who is asked: leave out one of them")
      }
      let payload = try options.payload()
      // This is no error, because scripts and ssh pass on input that isn't meant for this command.
      if words.count == 1, Self.hasRedirectedInput {
        Diagnostics.warn("the message is empty: put - after the topic to read standard input")
      }
      self =
        command == .ask
        ? .poll(topic: topic, payload: payload, names: names, keys: keys, timeout: timeout)
        : .deliver(topic: topic, payload: payload, timeout: timeout)
    default: throw command.usageError
    }
  }

  private static var hasRedirectedInput: Bool {
    var info = stat()
    return fstat(STDIN_FILENO, &info) == 0 && (info.st_mode & S_IFMT == S_IFIFO || info.st_size > 0)
  }
}
