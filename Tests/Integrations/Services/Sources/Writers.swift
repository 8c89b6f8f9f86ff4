import Grapevine

/// Changes counters and online users 400 times a second, and follows those of all servers.
actor Writers {
  private var isWriting = true
  private var written: [String: String] = [:]
  private var views: [String: LiveView<String>.Snapshot] = [:]

  func write(on node: Node) async throws {
    var step = 0
    while isWriting {
      step += 1
      let user = "user/\(step % 23)"
      let counters = (0..<7).map { ("count/\((step * 7 + $0) % 20)", "\(step)") }
      for (key, value) in [(user, written[user] == nil ? "\(step)" : nil)] + counters {
        do {
          if let value { try node.set(key, value) } else { try node.delete(key) }
        } catch {
          guard error.code == .left || error.code == .closed else { throw error }
          return
        }
        written[key] = value
      }
      try await Task.sleep(for: .milliseconds(20))
    }
  }

  func follow(_ prefix: String, on node: Node) async {
    for await view in node.view(withPrefix: ClusterKey<String>(prefix)) { views[prefix] = view }
  }

  /// Stops writing, and reports the last writes and the contents of the views.
  func report() {
    isWriting = false
    let seen = views.flatMap { prefix, view in
      view.map { "\($0.member.name):\(prefix)\($0.key)=\($0.value)" }
    }
    emit("wrote " + written.map { "\($0)=\($1)" }.joined(separator: " "))
    emit("sees " + seen.joined(separator: " "))
  }
}
