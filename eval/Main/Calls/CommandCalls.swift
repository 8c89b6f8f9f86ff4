internal import EvalScenarios
internal import Glibc
internal import GrapevineCommandLine
internal import GrapevineCore

/// A `grapevine node`, and the commands that `eval calls` times against it.
final class CommandCalls {
  private let program: String
  private let folder: TemporaryFolder
  private let daemon: ChildProgram
  private let seed: Endpoint

  /// Starts the node, or returns nil if the program isn't beside `eval`.
  init?(joining seed: Endpoint) throws {
    guard let own = realpath("/proc/self/exe", nil) else { return nil }
    defer { free(own) }
    program = String(cString: dirname(own)) + "/grapevine"
    guard access(program, X_OK) == 0 else { return nil }
    self.seed = seed
    folder = try TemporaryFolder()
    let options = ["--name", "d", "--bind", "127.0.0.1:0", "--join", "\(seed)", "--set", "role=db"]
    let socket = "\(folder.path)/control"
    daemon = try ChildProgram.tethered([program, "node", "--control", socket] + options)
    _ = try Mesh.poll("the control socket") { access(socket, F_OK) == 0 ? true : nil }
  }

  var rows: [Calls.Row] {
    let control = ["--control", "\(folder.path)/control"]
    let commands: [(String, [String])] = [
      ("set role db", control), ("get d role", control), ("members", control),
      ("broadcast news hello", control), ("ask question", control),
      ("map set flags beta on", control), ("map get flags beta", control),
      ("ask question", ["--join", "\(seed)"]),
    ]
    return commands.map { [program] text, options in
      let words = text.split(separator: " ").map(String.init)
      let verb = words.prefix(words[0] == "map" ? 2 : 1).joined(separator: " ")
      return Calls.Row(name: "grapevine \(verb) \(options[0])") { _ in
        try Self.run([program] + words + options)
      } floor: { _ in
        try Self.run([program, "--version"])
      }
    }
  }

  private static func run(_ words: [String]) throws {
    let child = try ChildProgram(words)
    guard child.wait() == 0 else { throw CommandError("\(words) has failed: \(child.output)") }
  }
}
