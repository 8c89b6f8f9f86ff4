import Grapevine

// LeaderElection PORT: of all processes, one runs the job.
let port = CommandLine.arguments.dropFirst().first ?? "7000"
let configuration = Node.Configuration(
  name: "node-\(port)",
  bind: "127.0.0.1:\(port)",
  seedAddresses: ["127.0.0.1:7000", "127.0.0.1:7001"]
)

try await withNode(configuration, leavingOn: [.sigterm, .sigint]) { node in
  Task {
    for await leader in node.leaders(of: "cron") { print(leader?.name ?? "nobody", "leads") }
  }
  try await node.lead("cron") { lock in
    while true {
      print("running the job with epoch", lock.epoch)
      try await Task.sleep(for: .seconds(1))
    }
  }
}
