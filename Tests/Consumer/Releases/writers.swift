// Eight nodes of a busy cluster of sixteen, which two of these programs form.
//
//   Writers NAME [seed]
//
// Each node writes a small value 20 times a second, and now and then one of 5 kB or 60 kB. The
// program fails if a member is declared down, or if a node lacks a last value 5 s after the writes.
import Glibc
import Grapevine

let arguments: [String] = CommandLine.arguments
var configuration: Node.Configuration = Node.Configuration()
configuration.loop = try Node.Loop()
var nodes: [Node] = []
for number in 0..<8 {
  let isSeed = arguments.last == "seed" && number == 0
  configuration.name = "\(arguments[1])-\(number)"
  configuration.bind = "127.0.0.1:\(isSeed ? 7000 : 0)"
  nodes.append(try Node(configuration))
  if !isSeed { try await nodes[number].join(["127.0.0.1:7000"]) }
}
for node in nodes {
  try await node.waitForSize(16, timeout: .seconds(30))
  let events = node.events()
  Task {
    for await case .event(.down(let member)) in events {
      print("\(member.name) was declared down")
      exit(1)
    }
  }
}

let sizes: [(key: String, size: Int, period: Int)] = [
  ("small", 8, 1), ("medium", 5_000, 20), ("large", 60_000, 100),
]
let lastStep: Int = 200
for step in 1...lastStep {
  for (key, size, period) in sizes where step.isMultiple(of: period) {
    for node in nodes { try node.set(key, "\(step)" + String(repeating: " ", count: size)) }
  }
  try await Task.sleep(for: .milliseconds(50))
}

// The other program may be a little behind, so wait until all writes have ended.
try await Task.sleep(for: .seconds(5))
for node in nodes {
  for member in node.memberSummaries {
    for (key, size, _) in sizes {
      let expected = "\(lastStep)" + String(repeating: " ", count: size)
      guard node.text(of: key, member: member.name) != expected else { continue }
      print("\(node.id.name) lacks the last value of \(member.name)'s key \(key)")
      exit(1)
    }
  }
}
print("the \(arguments[1]) nodes have the last values of all 16 members")
try await Task.sleep(for: .seconds(3))
for node in nodes { _ = try await node.leave() }
