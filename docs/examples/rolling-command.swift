import Grapevine

/// A command runs on one worker after the other; at the first failure the others take it back.
@main
struct Rollout {
  struct DiskFull: Error {}

  static let deploy = ClusterQuestion<String, String>("deploy")
  static let rollBack = ClusterTopic<String>("roll-back")

  static func main() async throws {
    let control = try start("control")
    let workers = try (1...4).map { try start("worker-\($0)") }
    for worker in workers {
      let name = worker.name
      try worker.answer(deploy) { version, _ in
        try await Task.sleep(for: .milliseconds(100))  // the work
        guard name != "worker-3" else { throw DiskFull() }
        return "runs \(version)"
      }
      try worker.receive(rollBack) { version, _ in print("\(name) goes back to \(version)") }
      try await worker.join([control.address.description])
    }
    try await control.waitForSize(5)

    var done: [String] = []
    do {
      for name in workers.map(\.name) {
        print(name, try await control.ask(deploy, "v2", to: name))
        done.append(name)
      }
    } catch {
      print("stopped: \(error.reason)")
      for name in done { try await control.send(rollBack, "v1", to: name) }
    }
    for node in workers + [control] { try await node.leave() }
  }

  static func start(_ name: String) throws -> Node {
    try Node(Node.Configuration(name: name, bind: "127.0.0.1:0"))
  }
}
