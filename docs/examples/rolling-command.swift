import Grapevine

/// A command runs on one worker after the other; at the first failure the others take it back.
@main
struct Rollout {
  struct DiskFull: Error {}

  static func main() async throws {
    let control = try start("control")
    let workers = try (1...4).map { try start("worker-\($0)") }
    for worker in workers {
      let name = worker.id.name
      try worker.answer("deploy") { request in
        try await Task.sleep(for: .milliseconds(100))  // the work
        guard name != "worker-3" else { throw DiskFull() }
        return "runs \(request.text)"
      }
      try worker.receive("roll-back") { print("\(name) goes back to \($0.text)") }
      try await worker.join([control.address.description])
    }
    try await control.waitForSize(5)

    var done: [String] = []
    for member in control.members where member.isLive && !member.isSelf {
      let answers = try await control.ask("deploy", "v2", to: .named([member.name]))
      for await answer in answers { print(member.name, answer.text) }
      if let failure = answers.unanswered.first {
        print("stopped: \(failure)")
        for name in done { try await control.send("roll-back", "v1", to: name) }
        break
      }
      done.append(member.name)
    }
    for node in workers + [control] { try await node.leave() }
  }

  static func start(_ name: String) throws -> Node {
    var configuration = Node.Configuration()
    configuration.bind = "127.0.0.1:0"
    configuration.name = name
    return try Node(configuration)
  }
}
