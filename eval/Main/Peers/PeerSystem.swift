internal import EvalScenarios
internal import Glibc
internal import GrapevineCommandLine

/// The systems that `eval peers` measures, and how to build and start their members.
enum PeerSystem: String, CaseIterable, Sendable {
  case grapevine = "Grapevine"
  case memberlist
  case erlang = "Erlang"

  private static let goPath: String = "/usr/share/gocode"
  private static let memberlistPackage: String = "golang-github-hashicorp-memberlist-dev"
  /// The folder `eval/Peers` of the clone that this program was built from.
  private static let sources: String =
    "/" + #filePath.split(separator: "/").dropLast(3).joined(separator: "/") + "/Peers"

  /// Returns the Debian packages that this system needs, and that aren't installed.
  func missingPackages(isInstalled: (String) -> Bool = PeerSystem.isInstalled) -> [String] {
    let library = "\(Self.goPath)/src/github.com/hashicorp/memberlist"
    let needs: KeyValuePairs<String, String> =
      switch self {
      case .grapevine: [:]
      case .memberlist: ["go": "golang-go", library: Self.memberlistPackage]
      case .erlang: ["erlc": "erlang-base"]
      }
    return needs.filter { !isInstalled($0.key) }.map(\.value)
  }

  /// Whether an absolute path exists, or a program is in `PATH`.
  static func isInstalled(_ name: String) -> Bool {
    name.hasPrefix("/") ? access(name, R_OK) == 0 : ChildProgram.find(name) != nil
  }

  func version() throws -> String {
    switch self {
    case .grapevine: return VersionText.text.split { ", ".contains($0) }.map(String.init)[1]
    case .memberlist:
      return try Self.run("dpkg-query", "-Wf${source:Upstream-Version}", Self.memberlistPackage)
    case .erlang:
      let script = "io:put_chars(erlang:system_info(otp_release)), halt()."
      return try "OTP " + Self.run("erl", "-noshell", "-eval", script)
    }
  }

  /// Compiles the member into `folder`, and returns a launcher of members that join nobody.
  func build(in folder: String) throws -> Mesh.Launcher {
    let words: [String]
    switch self {
    case .grapevine: words = ["/proc/\(getpid())/exe", "peers", "--member"]
    case .memberlist:
      words = ["\(folder)/member"]
      try Self.run("go", "build", "-o", words[0], "\(Self.sources)/member.go")
    case .erlang: return try Self.buildErlang("member", in: folder, flags: ErlangMember.frugalFlags)
    }
    return { number, _ in try ChildProgram.tethered(words + ["node-\(number)"]) }
  }

  /// Compiles an Erlang module into `folder`, and returns a launcher of nodes that run it.
  static func buildErlang(_ module: String, in folder: String, flags: [String]) throws
    -> Mesh.Launcher
  {
    try run("erlc", "-o", folder, "\(sources)/\(module).erl")
    let launcher = try ErlangMember.launcher(flags: flags) { _ in
      ["-pa", folder, "-s", module, "main"]
    }
    guard let launcher else { throw CommandError("erl is missing (Debian: erlang-base)") }
    return launcher
  }

  /// Runs a tool, and returns its output.
  @discardableResult
  private static func run(_ words: String...) throws -> String {
    let environment =
      ChildProgram.inherited(["PATH", "HOME", "TMPDIR", "GOCACHE"])
      + ["GO111MODULE=off", "GOPATH=\(goPath)", "CGO_ENABLED=0"]
    let tool = try ChildProgram.tethered(words, environment: environment)
    guard tool.wait() == 0 else { throw CommandError("\(words[0]) failed: \(tool.output)") }
    return tool.output
  }
}
