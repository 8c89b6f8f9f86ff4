import Grapevine

let port = CommandLine.arguments.dropFirst().first ?? "7000"
let configuration = Node.Configuration(bind: "127.0.0.1:\(port)", seedAddresses: ["127.0.0.1:7000"])
let greeting = ClusterKey<String>("greeting")

try await withNode(configuration, leavingOn: [.sigterm, .sigint]) { node in
  try node.set(greeting, "hello from \(node.address)")
  for await greetings in node.view(of: greeting) {
    print(greetings.values)
  }
}
