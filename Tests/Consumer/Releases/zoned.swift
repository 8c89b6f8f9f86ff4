// One of six servers of a sharded service with a majority, which also asks for all keys in turn.
//
//   Zoned NAME ZONE ADDRESS SEED…
//
// It prints the outcome of each request, and each member that goes down.
import Glibc
import Grapevine

func say(_ line: String) { _ = write(1, line + "\n", line.utf8.count + 1) }

let arguments: [String] = CommandLine.arguments
var configuration: Node.Configuration = Node.Configuration(
  name: arguments[1],
  bind: arguments[3],
  seedAddresses: Array(arguments[4...])
)
configuration.zone = arguments[2]
configuration.statusPage = .network
let node: Node = try Node(configuration)
let holder: ShardedQuestion<Void, String> = ClusterQuestion("holder").sharded(into: 24)

Task {
  try await node.serve(holder, majorityOf: 6) { _ in
    node.name
  } answer: { name, _, _ in
    name
  }
}
Task {
  for await case .event(.down(let member)) in node.events() { say("down \(member.name)") }
}
for number in 0... {
  Task {
    let (key, start) = ("\(number % 50)", ContinuousClock.now)
    let answer = try? await node.ask(holder, (), key: key)
    say("request \(key) \(answer ?? "failed") \((ContinuousClock.now - start) / .seconds(1))")
  }
  try await Task.sleep(for: .milliseconds(20))
}
