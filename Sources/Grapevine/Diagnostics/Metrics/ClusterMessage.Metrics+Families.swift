import GrapevineCore

/// Defines the exported metrics for messages, `grapevine_topic_…`.
extension ClusterMessage.Metrics {
  func list(in list: inout FamilyList) {
    list.family("grapevine_topic_messages_total", .counter, "Broadcasts, and sends or asks.") {
      $0.add(broadcastsIn, (.kind, "broadcast"), (.direction, "in"))
      $0.add(broadcastsOut, (.kind, "broadcast"), (.direction, "out"))
      $0.add(callsIn, (.kind, "call"), (.direction, "in"))
      $0.add(callsOut, (.kind, "call"), (.direction, "out"))
    }
    list.family("grapevine_topic_undelivered_total", .counter, "Undelivered messages, by reason.") {
      $0.add(broadcastsMissed, (.reason, "missed"))
      $0.add(overflows, (.reason, "overflow"))
      $0.add(unheard, (.reason, "no_listener"))
      $0.add(callsFailed, (.reason, "call_failed"))
    }
    list.counter("grapevine_topic_refusals_total", "Attempts to send that found no room.", refusals)
    list.counter("grapevine_topic_packets_total", "Packets sent for messages.", packetsOut)
    list.counter("grapevine_topic_resent_bytes_total", "Bytes of messages sent again.", bytesResent)
    list.family("grapevine_topic_buffer_bytes", .gauge, "Bytes of messages kept.") {
      $0.add(receiveBufferSize, (.direction, "in"))
      $0.add(sendBufferSize, (.direction, "out"))
    }
    list.gauge("grapevine_topic_channels", "Channels of messages kept.", channelCount)
  }
}
