internal import GrapevineCommandLine

// Carries a command's request to its local node.
extension Request {
  /// Parses the verb of a ``ControlLine``, and the words that follow the style.
  init(_ verb: ControlLine.Verb, _ words: [Argument]) throws {
    switch (verb, words.count) {
    case (.set, 2): self = try .set(key: words[0].text(), value: words[1].bytes)
    case (.delete, 1): self = try .delete(key: words[0].text())
    case (.leave, 0): self = .leave
    case (.reload, 2): self = try .reload(keyFile: words[0].text(), mode: words[1].text())
    case (.page, 1): self = try .page(path: words[0].text())
    case (.recover, 1): try self.init(.recover, CommandOptions(words, of: .recover))
    case (.map, _):
      let options = try CommandOptions(words, of: .map)
      guard options.operands.isEmpty else { throw Subcommand.map.usageError }
      try self.init(.map, options)
    case (.broadcast, _), (.ask, _), (.reach, _):
      let command: Subcommand = verb == .ask ? .ask : verb == .reach ? .reach : .broadcast
      let options = try CommandOptions(words, of: command)
      // Other forms would make the node look at its own standard input.
      guard options.operands.isEmpty, options.trailing.count == (verb == .reach ? 1 : 2) else {
        throw command.usageError
      }
      try self.init(command, options)
    default: throw CommandError("the node doesn't understand the request “\(verb)”")
    }
  }

  /// The verb and the words that ``init(_:_:)`` parses.
  var controlLine: ControlLine {
    func line(_ verb: ControlLine.Verb, _ texts: [String], _ bytes: [UInt8]...) -> ControlLine {
      let timeout = clusterTimeout.map { ["--timeout=\(Int($0.milliseconds))ms"] } ?? []
      let words = (timeout + texts).map { Argument($0) } + bytes.map { Argument(bytes: $0) }
      return ControlLine(verb, words)
    }
    switch self {
    case .set(let key, let value): return line(.set, [key], value)
    case .delete(let key): return line(.delete, [key])
    case .leave: return line(.leave, [])
    case .reload(let keyFile, let mode): return line(.reload, [keyFile, mode])
    case .page(let path): return line(.page, [path])
    case .deliver(let topic, let payload, _): return line(.broadcast, ["--", topic], payload)
    case .poll(let topic, let payload, let names, let keys, _):
      let filters = names.map { "--to=\($0)" } + keys.map { "--key=\($0)" }
      return line(.ask, filters + ["--", topic], payload)
    case .map(let request):
      let words = ["--", request.action.rawValue, request.name] + [request.key].compactMap(\.self)
      return request.action == .set ? line(.map, words, request.value) : line(.map, words)
    case .reach(let name, _): return line(.reach, ["--", name])
    case .recover: return line(.recover, [])
    case .members, .metrics, .prometheus, .help, .show, .listen, .broadcast, .send, .ask, .answer:
      preconditionFailure("no command makes the request \(self)")
    }
  }
}
