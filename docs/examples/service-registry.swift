import Glibc
import Grapevine

// ServiceRegistry PORT URL offers a service; ServiceRegistry PORT only watches.
let arguments = Array(CommandLine.arguments.dropFirst())
let configuration = Node.Configuration(
  bind: "127.0.0.1:\(arguments.first ?? "7000")",
  seedAddresses: ["127.0.0.1:7000"]
)
let web = ClusterKey<String>("service/web")

do {
  try await withNode(configuration, leavingOn: [.sigterm, .sigint], drain: .seconds(3)) { node in
    if arguments.count > 1 { try node.set(web, arguments[1]) }
    try await node.waitForSeeds()
    for await servers in node.view(of: web) {
      print("web is at", servers.values.sorted())
    }
  }
} catch {
  print(error)
  exit(1)
}
