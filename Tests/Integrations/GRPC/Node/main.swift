import Foundation
import GRPCCore
import GRPCNIOTransportHTTP2Posix
import Grapevine
import GrapevineGRPC
import NIOCertificateReloading
import X509

// The program of docs/guides/transports.md, which grpc-faults.py steers through standard input.
//
//     GRPCNode name=NAME seed=ADDRESS [SETTING=VALUE]…
let settings: [String: String] = CommandLine.arguments.dropFirst().reduce(into: [:]) {
  $0[String($1.prefix { $0 != "=" })] = String($1.drop { $0 != "=" }.dropFirst())
}

func emit(_ line: String) {
  try? FileHandle.standardOutput.write(contentsOf: Data("\(line)\n".utf8))
}

struct Reporter: Watcher {
  func didGoDown(_ member: MemberID) { emit("down \(member.name)") }
  func didSet(_ entry: Entry, of member: MemberID) { emit("value \(entry.value.count)") }
}

/// Follows the instructions on a thread, which runs even while the task pool is blocked.
func obey(_ node: Node, _ echo: ClusterQuestion<[UInt8], Int>, stop: () -> Void) {
  while let words = readLine()?.components(separatedBy: " ") {
    let numbers = words.compactMap { Int($0) }
    switch words[0] {
    case "set": _ = try? node.set("value", [UInt8](repeating: 1, count: numbers[0]))
    case "ask":
      Task {
        let bytes = [UInt8](repeating: 1, count: numbers[0])
        emit("answer \(try await node.ask(echo, bytes, to: words[1]))")
      }
    case "stop": stop()
    case "block":
      let end = Date() + Double(numbers[2])
      for _ in 0..<numbers[0] {
        Task.detached {
          while Date() < end {
            usleep(UInt32(numbers[1]) * 1_000)
            await Task.yield()
          }
        }
      }
    default: emit("members \(node.liveMemberCount)")
    }
  }
}

func lead(on node: Node) async throws {
  try await node.waitForSize(3)
  try await node.lead("job") { lock in
    Thread.detachNewThread {
      while case let now = Date().timeIntervalSince1970, lock.isHeld {
        emit("leads \(lock.epoch) \(now)")
        usleep(50_000)
      }
    }
    try await Task.sleep(for: .seconds(3_600))
  }
}

let certificate: String = settings["certificate"] ?? "node"
let roots: TLSConfig.TrustRootsSource = .certificates([.file(path: "ca.pem", format: .pem)])
let reloader: TimedCertificateReloader = try .makeReloaderValidatingSources(
  refreshInterval: .seconds(1),
  certificateSource: .init(location: .file(path: "\(certificate).pem"), format: .pem),
  privateKeySource: .init(location: .file(path: "\(certificate).key"), format: .pem)
)
let admits: @Sendable (Certificate) -> Bool = { [subject = settings["admits"]] in
  subject == nil || $0.subject.description == subject
}

var configuration = Node.Configuration(bind: ":8443", seedAddresses: [settings["seed"] ?? ""])
(configuration.name, configuration.advertise) = (settings["name"], settings["advertise"])
configuration.dialer = GRPCDialer(
  security: try .mTLS(certificateReloader: reloader) { $0.trustRoots = roots },
  serverName: "orders.internal",
  admits: admits
)

try await withNode(configuration, leavingOn: [.sigterm, .sigint]) { node in
  let transport = HTTP2ServerTransport.Posix(
    address: .ipv6(host: "::", port: 8443),
    transportSecurity: try .mTLS(certificateReloader: reloader) { $0.trustRoots = roots },
    config: .defaults {
      $0.closeDeadConnections()
      $0.connection.maxAge = settings["maxAge"].flatMap { Int($0) }.map { .seconds($0) }
      if let size = settings["payload"].flatMap({ Int($0) }) { $0.rpc.maxRequestPayloadSize = size }
    }
  )
  let echo = ClusterQuestion<[UInt8], Int>("size")
  _ = try node.answer(echo) { bytes, _ in bytes.count }
  node.watch(Reporter())
  Task { try await reloader.run() }
  if settings["leads"] != nil { Task { try await lead(on: node) } }
  let services = [GossipService(node, clientName: "orders.internal", admits: admits)]
  if settings["server"] == "plain" {
    let server = Task { try await GRPCServer(transport: transport, services: services).serve() }
    Thread.detachNewThread { obey(node, echo, stop: server.cancel) }
    _ = await server.result
    emit("stopped")
    try await Task.sleep(for: .seconds(3_600))
  } else {
    Thread.detachNewThread { obey(node, echo) {} }
    try await GRPCServer(transport: transport.leavingFirst(node), services: services).serve()
  }
}
