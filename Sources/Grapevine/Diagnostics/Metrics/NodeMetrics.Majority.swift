import GrapevineCore

extension NodeMetrics {
  /// The node's votes in a lock ring or election that it has joined with `majorityOf`.
  public struct Majority: Sendable, Hashable, Codable {
    /// The ring's prefix; for an election, `leader/` followed by its name.
    public let ring: String
    /// This node's `majorityOf`.
    public let size: Int
    /// Whether the node has a lease from a majority, which it needs to hold the ring's locks.
    public let isReached: Bool
    /// The number of votes in the latest round, including the node's own.
    public let voteCount: Int
    /// The number of votes that a round needs.
    public let neededVoteCount: Int
    /// The settings that could give a key two holders, each as a text that says what to do.
    public let mistakes: [String]

    init(_ status: MajorityStatus) {
      ring = status.ring
      size = status.size
      isReached = status.state == .reached
      voteCount = status.voteCount
      neededVoteCount = status.quorum
      mistakes = status.mistakes.map { "\($0); \($0.fix)" }
    }
  }
}
