// Floods other nodes, or is those nodes:
//
//   Flooder receive ADDRESS COUNT
//   Flooder broadcast|send ADDRESS COUNT RECEIVERS SECONDS
import Glibc
import Grapevine

func makeNode(_ name: String, at address: String) throws -> Node {
  var configuration = Node.Configuration()
  (configuration.name, configuration.bind) = (name, address)
  return try Node(configuration)
}

let words = CommandLine.arguments
let (host, count) = (words[2], Int(words[3]) ?? 1)
guard words[1] != "receive" else {
  let nodes = try (0..<count).map { try makeNode("r\($0)", at: "\(host):\(7_000 + $0)") }
  for node in nodes { try node.receive("flood") { _ in } }
  for node in nodes.dropFirst() { try await node.join(["\(host):7000"]) }
  try await Task.sleep(for: .seconds(3_600))
  exit(nodes.isEmpty ? 1 : 0)
}

let node = try makeNode("sender", at: "\(host):7000")
try await node.join(["\(words[4]):7000"])
try await node.waitForSize(count + 1)
let payload = [UInt8](repeating: 1, count: 1_000)
if words[1] == "broadcast" {
  Task.detached { [node, payload] in
    while true { try await node.broadcast("flood", payload, timeout: .seconds(60)) }
  }
} else {
  for caller in 0..<32 * count {
    Task.detached { [node, payload, member = "r\(caller % count)"] in
      while true { try await node.send("flood", payload, to: member) }
    }
  }
}
try await Task.sleep(for: .seconds(Int(words[5]) ?? 1))
let isHealthy = node.members.allSatisfy(\.isLive) && node.messageMetrics.callsFailed == 0
print("the flood is over")
exit(isHealthy ? 0 : 1)
