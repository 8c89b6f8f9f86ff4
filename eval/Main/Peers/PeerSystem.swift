internal import EvalScenarios
internal import Glibc
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineTransport

/// The systems that `eval peers` measures, and how to build and start their members.
enum PeerSystem: String, CaseIterable, Sendable {
  case grapevine = "Grapevine"
  case memberlist
  case erlang = "Erlang"
  case redis = "Redis"
  case sockets = "bare sockets"

  /// The programs of a system that is ready to be measured.
  struct Programs {
    let launcher: Mesh.Launcher
    /// The running server, if the system has one.
    var server: ChildProgram?
  }

  private static let goPath: String = "/usr/share/gocode"
  private static let memberlistPackage: String = "golang-github-hashicorp-memberlist-dev"
  /// The folder `eval/Peers` of the clone that this program was built from.
  private static let sources: String =
    "/" + #filePath.split(separator: "/").dropLast(3).joined(separator: "/") + "/Peers"

  /// Whether the members find each other, exchange state and notice silence.
  var hasMembership: Bool { self != .redis && self != .sockets }

  /// Whether the members learn of a killed process.
  var reportsExits: Bool { self != .redis }

  /// Returns the Debian packages that this system needs, and that aren't installed.
  func missingPackages(isInstalled: (String) -> Bool = PeerSystem.isInstalled) -> [String] {
    let library = "\(Self.goPath)/src/github.com/hashicorp/memberlist"
    let needs: KeyValuePairs<String, String> =
      switch self {
      case .grapevine: [:]
      case .memberlist: ["go": "golang-go", library: Self.memberlistPackage]
      case .erlang: ["erlc": "erlang-base"]
      case .redis: ["redis-server": "redis-server", "gcc": "gcc"]
      case .sockets: ["gcc": "gcc"]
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
    case .redis:
      let words = try Self.run("redis-server", "--version").split(separator: " ")
      return words.first { $0.hasPrefix("v=") }.map { String($0.dropFirst(2)) } ?? "-"
    case .sockets: return "-"
    }
  }

  /// Compiles the member into `folder`, and starts the server; the members join nobody at first.
  func prepare(in folder: String) throws -> Programs {
    var words = ["\(folder)/member"]
    var server: ChildProgram?
    switch self {
    case .grapevine: words = ["/proc/\(getpid())/exe", "peers", "--member"]
    case .memberlist: try Self.run("go", "build", "-o", words[0], "\(Self.sources)/member.go")
    case .erlang:
      let flags = ErlangMember.frugalFlags + ["-noinput"]
      return Programs(launcher: try Self.buildErlang("member", in: folder, flags: flags))
    case .redis, .sockets:
      try Self.run("gcc", "-O2", "-Wall", "-o", words[0], "\(Self.sources)/\(self).c")
      let port = try StreamListener(bind: Endpoint(ipv4: 0x7F00_0001, port: 0)).boundEndpoint.port
      words.append("\(port)")
      if self == .redis { server = try Self.startRedis(port: port, in: folder) }
    }
    return Programs(
      launcher: { number, _ in try ChildProgram.tethered(words + ["node-\(number)"]) },
      server: server
    )
  }

  private static func startRedis(port: UInt16, in folder: String) throws -> ChildProgram {
    let server = try ChildProgram.tethered(
      ["redis-server", "--bind", "127.0.0.1", "--port", "\(port)", "--save", "", "--dir", folder],
      environment: ChildProgram.inherited(["PATH"])
    )
    return try Mesh.poll("Redis, which printed: \(server.lines.suffix(3))") {
      server.output.split(separator: " ").contains("Ready") ? server : nil
    }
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
