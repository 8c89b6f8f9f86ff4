package import GrapevineCommandLine
internal import GrapevineCore

/// Counters of the packets, streams and bytes that nodes have sent.
package struct TrafficCount: Equatable {
  package var packets = 0.0
  var packetBytes = 0.0
  package var streamBytes = 0.0
  /// Streams opened.
  var streams = 0.0
  var pushPackets = 0.0
  var pulls = 0.0
  /// The part of ``allBytes`` that went to other zones.
  var crossingBytes: Double = 0

  /// The combined size of an IPv4 and a UDP header, in bytes.
  static let headerSize = 28.0

  /// Packet bytes, including IP and UDP headers.
  package var wireBytes: Double { packetBytes + TrafficCount.headerSize * packets }

  /// The sum of ``wireBytes`` and the stream bytes.
  ///
  /// TCP headers aren't counted, because their size is unknown.
  var allBytes: Double { wireBytes + streamBytes }

  /// The JSON fields for a count that has been scaled to one node and one second.
  package var figures: JSON {
    [
      "bytes_per_node_per_s": wireBytes, "packets_per_node_per_s": packets,
      "stream_bytes_per_node_per_s": streamBytes,
    ]
  }

  /// Returns whether `packets` and `packetBytes` lie between their values in `earlier` and `later`.
  ///
  /// Counters only grow, so this must be true of any sample taken between the other two.
  func isBetween(_ earlier: TrafficCount, and later: TrafficCount) -> Bool {
    earlier.packets <= packets && packets <= later.packets
      && earlier.packetBytes <= packetBytes && packetBytes <= later.packetBytes
  }

  private func merged(_ other: Self, _ merge: (Double, Double) -> Double) -> Self {
    TrafficCount(
      packets: merge(packets, other.packets),
      packetBytes: merge(packetBytes, other.packetBytes),
      streamBytes: merge(streamBytes, other.streamBytes),
      streams: merge(streams, other.streams),
      pushPackets: merge(pushPackets, other.pushPackets),
      pulls: merge(pulls, other.pulls),
      crossingBytes: merge(crossingBytes, other.crossingBytes)
    )
  }

  package static func - (first: Self, second: Self) -> Self { first.merged(second, -) }
  static func + (first: Self, second: Self) -> Self { first.merged(second, +) }
  package static func * (count: Self, factor: Double) -> Self {
    count.merged(count) { one, _ in one * factor }
  }
}

extension Cluster {
  /// A cluster has no zones by default.
  package func crossingBytes(of node: Int) -> Int { 0 }

  /// Returns the total traffic that the nodes have sent since they started.
  package func traffic(of nodes: [Int]) -> TrafficCount {
    nodes.reduce(into: TrafficCount()) { sum, node in
      let metrics = metrics(of: node)
      sum.packets += Double(metrics.packetsOut)
      sum.packetBytes += Double(metrics.packetBytesOut)
      sum.streamBytes += Double(metrics.streamBytesOut)
      sum.streams += Double(metrics.streamsOut)
      sum.pushPackets += Double(metrics.pushPacketsOut)
      sum.pulls += Double(metrics.pullsOut)
      sum.crossingBytes += Double(crossingBytes(of: node))
    }
  }

  /// Returns the total traffic that the nodes report in their Prometheus metrics.
  ///
  /// Returns nil if the cluster exports no metrics.
  func scrapedTraffic(of nodes: [Int]) -> TrafficCount? {
    var sum = TrafficCount()
    for node in nodes {
      guard let lines = prometheusText(of: node)?.split(separator: "\n") else { return nil }
      func sent(_ name: String) -> Double {
        let series = "grapevine_\(name)_total{direction=\"out\"} "
        let line = lines.first { $0.hasPrefix(series) }
        return line.flatMap { Double($0.dropFirst(series.count)) } ?? 0
      }
      sum.packets += sent("packets")
      sum.packetBytes += sent("packet_bytes")
    }
    return sum
  }
}
