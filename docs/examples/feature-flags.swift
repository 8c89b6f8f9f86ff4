import Grapevine

// FeatureFlags PORT: follows the flags. To flip one: grapevine map set flags/ beta true
let port = CommandLine.arguments.dropFirst().first ?? "7000"
let configuration = Node.Configuration(
  bind: "127.0.0.1:\(port)",
  seedAddresses: ["127.0.0.1:7000", "127.0.0.1:7001"]
)

try await withNode(configuration, leavingOn: [.sigterm, .sigint]) { node in
  let flags = try await node.sharedMap(ClusterKey<Bool>("flags/"))
  print("beta starts", flags.current["beta"] == true ? "on" : "off")
  for await all in flags { print("the flags are", all) }
}
