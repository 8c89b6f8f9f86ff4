import Foundation
import Synchronization

/// A real etcd member that keeps its data and address across restarts.
final class Etcd: Sendable {
  let host: String
  let port: UInt16
  let url: String
  private let command: [String]
  private let folder: Folder
  private let child = Mutex<Child?>(nil)

  init(
    host: String,
    port: UInt16,
    among hosts: [String],
    options: [String] = [],
    launcher: [String] = []
  ) throws {
    self.host = host
    self.port = port
    url = "\(options.contains("--cert-file") ? "https" : "http")://\(host):\(port)"
    folder = try Folder()
    let peerURL = { (host: String) in "http://\(host):\(port + 1)" }
    let settings = [
      "etcd", "--name", host, "--data-dir", folder["data"],
      "--listen-client-urls", url, "--advertise-client-urls", url,
      "--listen-peer-urls", peerURL(host), "--initial-advertise-peer-urls", peerURL(host),
      "--initial-cluster", hosts.map { "\($0)=\(peerURL($0))" }.joined(separator: ","),
      "--election-timeout=500", "--bcrypt-cost=4", "--unsafe-no-fsync",
    ]
    command = launcher + settings + options
  }

  /// Returns a random loopback address, so that no other test takes the port during a restart.
  static func randomHost() -> String {
    "127." + (0..<3).map { _ in "\(Int.random(in: 1...254))" }.joined(separator: ".")
  }

  static func single(on host: String = randomHost(), _ options: [String] = []) async throws -> Etcd
  {
    try await cluster(on: [host], options)[0]
  }

  /// Starts a cluster, retrying with another port if the chosen one is in use.
  static func cluster(
    on hosts: [String] = (0..<3).map { _ in randomHost() },
    _ options: [String] = []
  ) async throws -> [Etcd] {
    while true {
      // Stay below the ephemeral port range.
      let port = UInt16.random(in: 10_000..<30_000)
      let members = try hosts.map { try Etcd(host: $0, port: port, among: hosts, options: options) }
      do {
        try await start(members)
        return members
      } catch let failure as Failure where failure.description.contains("already in use") {}
    }
  }

  /// Starts the members, and waits until all serve clients.
  static func start(_ members: [Etcd]) async throws {
    for member in members { try await member.launch() }
    let children = members.compactMap { $0.child.withLock { $0 } }
    try await eventually("etcd is ready", every: .milliseconds(100)) {
      if let ended = children.first(where: { !$0.isRunning }) { throw Failure(ended.output) }
      return children.allSatisfy { $0.output.contains("ready to serve client requests") }
    }
  }

  /// Starts the member unless it is running.
  func launch() async throws {
    guard child.withLock({ $0?.isRunning != true }) else { return }
    let started = try await Child(command)
    child.withLock { $0 = started }
  }

  func kill() async throws { try await child.withLock { $0 }?.kill() }

  func pause() { child.withLock { $0 }?.pause() }

  func resume() { child.withLock { $0 }?.resume() }

  func restart() async throws {
    try await kill()
    try await Self.start([self])
  }

  /// Runs etcdctl with the words of `command`, and returns the lines that it prints.
  @discardableResult
  func control(_ command: String) async throws -> [String] {
    let program = ["etcdctl", "--endpoints", url, "--dial-timeout=60s", "--command-timeout=60s"]
    return try await Child.run(program + command.components(separatedBy: " "))
      .split(separator: "\n").map(String.init)
  }

  /// The sum of the samples of etcd's own metrics whose lines contain all of `words`.
  func metric(_ words: String...) async throws -> Int {
    let page = try await Child.run(["curl", "--silent", "--noproxy", "*", url + "/metrics"])
    return page.split(separator: "\n")
      .filter { line in !line.hasPrefix("#") && words.allSatisfy { line.contains($0) } }
      .reduce(0) { $0 + (Int($1.split(separator: " ").last ?? "") ?? 0) }
  }

  /// The keys in the queues of all locks.
  func claims() async throws -> [String] {
    try await control("get --prefix --keys-only locks/").filter { $0.contains("#") }
  }

  func waitForClaims(_ count: Int) async throws {
    try await eventually("etcd has \(count) claims") { try await claims().count == count }
  }
}
