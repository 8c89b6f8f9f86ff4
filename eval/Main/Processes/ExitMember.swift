internal import Glibc
internal import Grapevine

/// One child process of ``Exits``: a node that takes part in a leader election and prints its
/// events.
enum ExitMember {
  /// The signal that makes the process allocate and write 1 GiB of memory.
  static let growSignal = SIGUSR1
  static let trapSignal = SIGUSR2

  /// Starts a node, and runs until the process is killed.
  ///
  /// The node joins the address `seed`, unless `seed` is `none`.
  static func run(joining seed: String) throws -> Never {
    var signals = sigset_t()
    sigemptyset(&signals)
    sigaddset(&signals, growSignal)
    sigaddset(&signals, trapSignal)
    pthread_sigmask(SIG_BLOCK, &signals, nil)
    var configuration = Node.Configuration()
    (configuration.name, configuration.bind) = ("process-\(getpid())", "127.0.0.1:0")
    let node = try Node(configuration)
    node.watch(.joined) { Mesh.printEvent("joined \($0.name)") }
    node.watch(.down) { Mesh.printEvent("down \($0.name)") }
    Task {
      if seed != "none" { try await node.join([seed]) }
      Mesh.printEvent("ready \(node.id.name) \(node.address)")
      try await node.lead("exits") { _ in
        Mesh.printEvent("leads \(node.id.name)")
        try await Task.sleep(for: .seconds(86_400))
      }
    }
    var ballast: [UInt8] = []
    while true {
      var signal: CInt = 0
      sigwait(&signals, &signal)
      precondition(signal != trapSignal, "the measurement asked for a trap")
      ballast = [UInt8](repeating: 1, count: 1 << 30)
      Mesh.printEvent("grown \(ballast.count)")
    }
  }
}
