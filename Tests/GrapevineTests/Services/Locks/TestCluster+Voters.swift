import Grapevine
import GrapevineCore
import GrapevineTesting
import TestSupport
import Testing

extension TestCluster {
  /// Waits until the roster is one set with all nodes.
  func untilAllVote() async throws {
    try await eventually("all nodes vote") {
      nodes.allSatisfy { node in
        let sets = node.runtime.inspectEngine { engine, _ in engine.roster?.sets }
        return sets?.map(\.voters.count) == [nodes.count]
      }
    }
  }
}
