import Grapevine

/// A duration longer than any test.
let endless = Duration.seconds(3_600)

/// Starts three nodes that won't declare each other down on a busy machine.
func makeCalmCluster(
  adjust: (inout Node.Configuration) -> Void = { _ in }
) async throws -> (a: Node, b: Node, c: Node) {
  let nodes = try await makeCluster("a", "b", "c") {
    keepConnections(&$0)
    $0.gossip.interval = .milliseconds(200)
    $0.gossip.suspicionGrace = 100
    $0.gossip.singleSuspicionGrace = 1_000
    adjust(&$0)
  }
  return (nodes[0], nodes[1], nodes[2])
}

extension Node.Messages {
  /// Returns the texts of the next notices; `-3` stands for three missed messages.
  func texts(_ count: Int) async -> [String] {
    await prefix(count).reduce(into: []) { texts, notice in
      switch notice {
      case .message(let message): texts.append(message.text)
      case .missed(let count): texts.append("-\(count)")
      }
    }
  }
}

extension Node.Answers {
  var texts: [String] {
    get async { await reduce(into: []) { $0.append($1.text) }.sorted() }
  }
}

extension NodeError {
  var failure: ClusterMessage.Failure.Reason? {
    (cause as? ClusterMessage.Failure)?.reason
  }
}
