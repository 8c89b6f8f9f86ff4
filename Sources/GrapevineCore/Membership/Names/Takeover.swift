/// A check of whether a live member still answers, which starts when a new member wants its name.
package struct Takeover: Sendable {
  /// The progress of the check.
  package enum Stage: Sendable {
    /// The holder is being probed.
    case probing
    /// The holder answered, and keeps its name.
    case held
    /// The holder no longer answers, so a new member may take its name.
    case vacant
  }

  /// The member that has the name.
  package let holder: MemberKey
  /// The sequence number of the pings to the holder.
  let sequence: SequenceNumber
  package var stage = Stage.probing
  /// When the outcome became known.
  var decidedAt = Instant.zero
  /// When the check times out or, once it is decided, when its outcome expires.
  var endsAt: Instant
  /// When to ping the holder again; `never` once the outcome is known.
  var nextPingAt: Instant
  /// The stream that probes the holder.
  var stream: StreamID?
  /// Whether this node couldn't open a stream to the holder, in which case silence proves nothing.
  var isStreamMissing = true
  /// Whether the holder refused the stream as busy, which proves that it is alive.
  var isBusy = false
  /// The streams of the new members that are waiting for the outcome.
  var waiting: [StreamID] = []

  /// The maximum number of concurrent checks; further new members are refused as busy.
  package static let limit = 64
  /// The time between pings to the holder.
  ///
  /// Many pings fit into `nameCheckTimeout`, so packet loss doesn't cost the holder its name.
  static let pingInterval = TimeAmount.milliseconds(100)
  /// How long to keep waiting for an ack after the holder's address refused a connection.
  static let refusalGrace = TimeAmount.milliseconds(50)
  /// How long the holder's answer stays valid for further new members.
  static let answerLifetime = TimeAmount.seconds(1)

  package var dueAt: Instant { min(nextPingAt, endsAt) }
}
