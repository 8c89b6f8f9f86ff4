// Eight nodes of a busy cluster of sixteen, which two of these programs form.
//
//   Writers old|new FOLDER [zones]
//
// Each node writes a small value 20 times a second, and now and then one of 5 kB or 60 kB. The
// program fails if a member is declared down, or if a node lacks a last value 5 s after the last
// write of both programs. They tell each other of that through the empty FOLDER.
import Glibc
import Grapevine

let arguments: [String] = CommandLine.arguments
var configuration: Node.Configuration = Node.Configuration()
configuration.loop = try Node.Loop()
var nodes: [Node] = []
for number in 0..<8 {
  let isSeed = arguments[1] == "old" && number == 0
  configuration.name = "\(arguments[1])-\(number)"
  configuration.bind = "127.0.0.1:\(isSeed ? 7000 : 0)"
  if arguments.last == "zones" { configuration.zone = "zone-\(number % 3)" }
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

let names: [String] = nodes[0].memberSummaries.map(\.name)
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

/// Returns the members whose last value of the key has not reached all nodes of this program.
@MainActor func missing(_ key: String, size: Int) -> [String] {
  let expected = "\(lastStep)" + String(repeating: " ", count: size)
  return names.filter { name in nodes.contains { $0.text(of: key, member: name) != expected } }
}

/// Waits until `lacking` is empty, and fails after `limit`.
@MainActor func wait(_ limit: Duration, for lacking: () -> [String]) async throws {
  let end = ContinuousClock.now + limit
  while !lacking().isEmpty {
    guard ContinuousClock.now < end else {
      print("after \(limit), the \(arguments[1]) nodes lack \(lacking().joined(separator: ", "))")
      exit(1)
    }
    try await Task.sleep(for: .milliseconds(50))
  }
}

/// Waits until both programs have called this, by files that don't depend on gossip.
@MainActor func meet(at stage: String) async throws {
  close(creat("\(arguments[2])/\(arguments[1]) \(stage)", 0o600))
  try await wait(.seconds(60)) {
    ["old \(stage)", "new \(stage)"].filter { access("\(arguments[2])/\($0)", F_OK) != 0 }
  }
}

// On a busy machine, one program can take seconds longer than the other.
try await meet(at: "has written")
try await wait(.seconds(5)) {
  sizes.flatMap { key, size, _ in missing(key, size: size).map { "\($0)'s last \(key) value" } }
}
print("the \(arguments[1]) nodes have the last values of all 16 members")
try await meet(at: "has read")
// A leave needs members that stay to acknowledge it, so the programs take turns.
if arguments[1] == "new" { try await meet(at: "may end") }
for node in nodes { _ = try await node.leave() }
if arguments[1] == "old" { try await meet(at: "may end") }
