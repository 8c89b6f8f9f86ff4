// The program for the manifests in docs/kubernetes. One pod leads, and all serve and ask shards.
import Glibc
import Grapevine
import GrapevineEncryption

func environment(_ name: String) -> String? { getenv(name).map { String(cString: $0) } }

func say(_ text: String) {
  print(text)
  fflush(nil)
}

var configuration = Node.Configuration(
  name: environment("POD_NAME"),
  seedAddresses: ["web-gossip:7000"]
)
configuration.sealer = try Keyring(SealingKey(hexadecimal: environment("CLUSTER_KEY") ?? ""))
configuration.advertise = environment("POD_IP")
configuration.gossip.label = environment("POD_NAMESPACE").map { "\($0)/web" }
configuration.statusPage = .metrics

let majority = environment("MAJORITY_OF").flatMap { Int($0) }
let greetings = ClusterQuestion<String, String>("greetings").sharded(into: 12)

try await withNode(
  configuration,
  leavingOn: [.sigterm],
  drain: .seconds(5),
  stopTimeout: .seconds(25)
) { node in
  try await withThrowingDiscardingTaskGroup { group in
    group.addTask {
      try await node.lead("cron", majorityOf: majority) { lock in
        while true {
          try await Task.sleep(for: .milliseconds(200))
          say("leads with epoch \(lock.epoch)")
        }
      }
    }
    group.addTask {
      try await node.serve(greetings, majorityOf: majority) { lock in
        lock.key
      } answer: { shard, user, greeting in
        "\(greeting), \(user), from \(shard)"
      }
    }
    // This stands in for the requests that a load balancer sends to a ready pod.
    for user in 0... {
      try await Task.sleep(for: .milliseconds(50))
      guard node.statusPageResponse(for: "/ready").status == 200 else { continue }
      // SIGTERM cancels this loop, but a request that has begun must finish.
      let request = Task { try await node.ask(greetings, "hello", key: "user-\(user)") }
      do {
        say("answered: \(try await request.value)")
      } catch {
        say("failed: \(error)")
      }
    }
  }
}
