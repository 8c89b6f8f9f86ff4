import GrapevineCore
import GrapevineTransport

// Defines the metrics on packets and streams, their failures and their encryption.
extension NodeMetrics {
  func listTraffic(in list: inout FamilyList) {
    list.family("grapevine_packets_total", .counter, "Packets.") {
      $0.add(counters.packetsIn, (.direction, "in"))
      $0.add(counters.packetsOut, (.direction, "out"))
    }
    list.family("grapevine_packet_bytes_total", .counter, "Payload bytes of packets.") {
      $0.add(counters.packetBytesIn, (.direction, "in"))
      $0.add(counters.packetBytesOut, (.direction, "out"))
    }
    list.family("grapevine_streams_total", .counter, "Streams, by the side that opened them.") {
      $0.add(counters.streamsIn, (.direction, "in"))
      $0.add(counters.streamsOut, (.direction, "out"))
    }
    list.family("grapevine_stream_bytes_total", .counter, "Payload bytes of streams.") {
      $0.add(counters.streamBytesIn, (.direction, "in"))
      $0.add(counters.streamBytesOut, (.direction, "out"))
    }
    list.gauge(
      "grapevine_stream_queue_peak_bytes",
      "Most bytes that ever waited in one stream for its socket.",
      counters.streamQueuePeak
    )
    list.counter(
      "grapevine_stream_fallbacks_total",
      "Streams opened because packets did not deliver state.",
      counters.streamFallbacks
    )
    list.counter(
      "grapevine_streams_failed_total",
      "Streams that ended before their work was done.",
      counters.streamsFailed
    )
    list.counter(
      "grapevine_streams_refused_total",
      "Inbound streams refused.",
      counters.streamsRefused
    )
  }

  func listMessages(in list: inout FamilyList) {
    let kinds: [(kind: String, in: Int, out: Int)] = [
      ("heartbeat", counters.heartbeatsIn, counters.heartbeatsOut),
      ("digest", counters.digestsIn, counters.digestsOut),
      ("delta", counters.deltasIn, counters.deltasOut),
      ("push", counters.pushPacketsIn, counters.pushPacketsOut),
      ("ping", counters.pingsIn, counters.pingsOut),
      ("ping_request", counters.relaysIn, counters.relaysOut),
      ("request", counters.requestsIn, counters.requestsOut),
    ]
    list.family("grapevine_messages_total", .counter, "Messages by kind.") {
      for (kind, received, sent) in kinds {
        $0.add(received, (.kind, kind), (.direction, "in"))
        $0.add(sent, (.kind, kind), (.direction, "out"))
      }
      $0.add(counters.acksIn, (.kind, "ack"), (.direction, "in"))
      $0.add(counters.repliesIn, (.kind, "reply"), (.direction, "in"))
    }
    list.family(
      "grapevine_delta_entries_total",
      .counter,
      "Keys of members received and applied, or sent."
    ) {
      $0.add(counters.entriesIn, (.direction, "in"))
      $0.add(counters.entriesOut, (.direction, "out"))
    }
    list.counter("grapevine_pushes_total", "Pushes started by this node.", counters.pushesOut)
    list.counter(
      "grapevine_pushes_new_total",
      "Pushes received that contained something new.",
      counters.pushesNew
    )
    list.gauge(
      "grapevine_push_hops",
      "Hops that the last push with something new took.",
      counters.pushHopsLast
    )
    list.counter(
      "grapevine_pulls_total",
      "Times that this node asked a peer at once for more.",
      counters.pullsOut
    )
    list.counter(
      "grapevine_detachments_total",
      "Times that this node found its link full, and began to pull changes at its own pace.",
      counters.detachments
    )
    list.counter("grapevine_snapshots_total", "Snapshots applied.", counters.snapshotsIn)
  }

  func listFailures(in list: inout FamilyList) {
    list.family("grapevine_drops_total", .counter, "Received messages dropped, by reason.") {
      for reason in GossipMetrics.DropReason.allCases {
        $0.add(counters.drops[reason], (.reason, reason.label))
      }
    }
    list.family(
      "grapevine_send_failures_total",
      .counter,
      "Packets not sent, or sent in fragments, by reason."
    ) {
      $0.add(sockets.sendsBufferFull, (.reason, "no_room"))
      $0.add(sockets.sendsWithoutMemory, (.reason, "no_memory"))
      $0.add(sockets.sendsRefused, (.reason, "refused"))
      $0.add(sockets.sendsWithoutTunnel, (.reason, "no_tunnel"))
      $0.add(sockets.sendsUnreachable, (.reason, "unreachable"))
      $0.add(sockets.sendsTooLarge, (.reason, "too_large"))
      $0.add(sockets.sendsForbidden, (.reason, "forbidden"))
      $0.add(sockets.sendsFailedOtherwise + sockets.sendsAfterShutdown, (.reason, "other"))
      $0.add(counters.packetsDiscarded, (.reason, "queue_full"))
    }
    list.family("grapevine_receive_failures_total", .counter, "Failed receives, by reason.") {
      $0.add(sockets.receivesTruncated, (.reason, "truncated"))
      $0.add(sockets.receivesFailed, (.reason, "error"))
    }
    list.family("grapevine_accept_failures_total", .counter, "Failed accepts, by reason.") {
      $0.add(sockets.acceptsFailed, (.reason, "error"))
      $0.add(sockets.acceptsExhausted, (.reason, "exhausted"))
    }
    list.family("grapevine_tunnels_total", .counter, "Connections that carried packets over TCP.") {
      $0.add(sockets.tunnelsAccepted, (.direction, "in"))
      $0.add(sockets.tunnelsOpened, (.direction, "out"))
    }
    list.counter(
      "grapevine_tunnels_failed_total",
      "Connections for packets that did not open or broke.",
      sockets.tunnelsFailed
    )
    list.family(
      "grapevine_tunnels_refused_total",
      .counter,
      "Connections for packets that this node closed, by reason."
    ) {
      $0.add(sockets.tunnelsUnwanted, (.reason, "unwanted"))
      $0.add(sockets.tunnelsMalformed, (.reason, "malformed"))
      $0.add(sockets.tunnelsTimedOut, (.reason, "late"))
      $0.add(sockets.tunnelsEvicted, (.reason, "displaced"))
    }
    list.counter(
      "grapevine_limit_refusals_total",
      "Updates refused because a limit was reached.",
      counters.stateRefused
    )
    list.counter(
      "grapevine_graves_hit_total",
      "Updates rejected by a member tombstone.",
      counters.gravesHit
    )
    list.counter(
      "grapevine_pauses_total",
      "Times that this process woke up an interval or more too late.",
      counters.pauses
    )
  }

  func listSealing(in list: inout FamilyList) {
    guard let sealing else { return }
    list.family("grapevine_sealed_packets_total", .counter, "Encrypted packets.") {
      $0.add(sealing.packetsOpened, (.direction, "in"))
      $0.add(sealing.packetsSealed, (.direction, "out"))
    }
    list.family("grapevine_sealed_records_total", .counter, "Encrypted records of streams.") {
      $0.add(sealing.recordsOpened, (.direction, "in"))
      $0.add(sealing.recordsSealed, (.direction, "out"))
    }
    list.family("grapevine_plain_packets_total", .counter, "Unencrypted packets.") {
      $0.add(sealing.packetsTakenPlain, (.direction, "in"))
      $0.add(sealing.packetsSentPlain, (.direction, "out"))
    }
    list.family(
      "grapevine_seal_refusals_total",
      .counter,
      "Packets and streams refused because of their encryption, by reason."
    ) {
      for fault in SealFault.allCases {
        let reason = fault.rawValue.snakeCased
        $0.add(sealing.refusedPackets[fault], (.on, "packet"), (.reason, reason))
        $0.add(sealing.refusedStreams[fault], (.on, "stream"), (.reason, reason))
      }
    }
    list.counter(
      "grapevine_seal_failures_total",
      "Packets not sent because they could not be encrypted.",
      sealing.packetsNotSealed
    )
    list.gauge(
      "grapevine_seal_sessions",
      "Encryption sessions of other members in memory.",
      sealing.sessions
    )
  }
}

extension GossipMetrics.DropReason {
  /// The reason as the value of a label.
  var label: String { "\(self)".snakeCased }
}

extension String {
  /// This camel-case name converted to snake case.
  fileprivate var snakeCased: String {
    var words = ""
    var last: Character?
    for character in self {
      if character.isUppercase, last?.isLowercase == true { words += "_" }
      words += character.lowercased()
      last = character
    }
    return words
  }
}
