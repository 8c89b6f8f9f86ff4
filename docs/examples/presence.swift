import Grapevine

// Presence PORT USER…: a server to which these users are connected.
let arguments = CommandLine.arguments.dropFirst()
let port = arguments.first ?? "7000"
let configuration = Node.Configuration(
  name: "server-\(port)",
  bind: "127.0.0.1:\(port)",
  seedAddresses: ["127.0.0.1:7000"]
)
let users = ClusterKey<String>("user/")

try await withNode(configuration, leavingOn: [.sigterm, .sigint]) { node in
  for name in arguments.dropFirst() { try node.set(users[name], "available") }
  try await node.waitForSeeds()
  var earlier = LiveView<String>.Snapshot()
  for await online in node.view(withPrefix: users, among: .live) {
    let changes = online.changes(since: earlier)
    for user in changes.added { print("\(user.key) is \(user.value) on \(user.member.name)") }
    for user in changes.removed where online[user.key].isEmpty { print("\(user.key) is offline") }
    earlier = online
  }
}
