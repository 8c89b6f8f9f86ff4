internal import GrapevineCommandLine
internal import GrapevineCore

/// Predicts the traffic, latencies and memory of a cluster of any size from the configuration.
struct ScaleModel: Sendable {
  /// The gossip interval, in seconds.
  let interval: Double
  /// The mean one-way latency, in milliseconds.
  let latency: Double
  let configuration = GossipConfiguration()
  /// The bytes of the section with a measured update.
  private static let changeSize: Int = 40

  init(_ options: Options) {
    interval = options.interval.seconds
    latency =
      (options.latency.lowerBound.milliseconds + options.latency.upperBound.milliseconds) / 2
  }

  /// Returns the predictions, under the same field names as the results of ``ScaleSweep``.
  func figures(of size: Int) -> JSON {
    // A node sends a heartbeat to one observer in every interval. In every 16th interval it also
    // sends a heartbeat to a random member, a ping, and an ack.
    let heartbeats = (1 + 1.0 / 16) / interval
    let pings = 2.0 / 16 / interval
    let bytes = heartbeats * ScaleModel.heartbeatSize + pings * ScaleModel.pingSize
    let fanout = Trees.fanout(among: size, size: ScaleModel.changeSize, configuration)
    let (statusHops, hops) = (
      hops(size, fanout: configuration.pushFanout), hops(size, fanout: fanout)
    )
    func median(_ value: Double) -> JSON { ["p50": value] }
    return TrafficCount(packets: heartbeats + pings, packetBytes: bytes).figures.adding([
      "hops": median(Double(hops)), "propagation_ms": median(Double(hops) * latency),
      "detection_all_ms": median(detectionTime(statusHops)),
      "bytes_per_member": ScaleModel.memoryPerMember + ScaleModel.memoryPerNode / Double(size),
    ])
  }

  /// Returns the depth of the push tree for a cluster of `size` nodes.
  ///
  /// Each hop splits the remaining arc of members into `fanout` parts.
  private func hops(_ size: Int, fanout: Int) -> Int {
    var hops = 0
    var arc = size - 1
    while arc > 0 {
      hops += 1
      // The first member of each part receives the push, and the rest are one hop further away.
      arc = (arc + fanout - 1) / fanout - 1
    }
    return hops
  }

  /// Returns the milliseconds from a crash until all nodes report it.
  ///
  /// The time has five parts: the silence that phi tolerates, the probes, the wait for a
  /// refutation, the propagation of the suspicion, and the propagation of the down declaration.
  ///
  /// Half an interval is subtracted, because on average that much of the silence has passed at the
  /// time of the crash.
  private func detectionTime(_ hops: Int) -> Double {
    var statistics = HeartbeatSchedule(configuration)
    let (length, count) = (configuration.interval, configuration.observerCount)
    statistics.restart(observerCount: count)
    var now = Instant.zero
    for _ in 0..<configuration.arrivalWindow {
      now = now + length * count
      statistics.recordArrival(at: now)
    }
    // Consider the observer that is next in the rotation. The crashed node sent `count - 1` more
    // heartbeats to other observers after this observer last heard from it.
    let probeAt = statistics.deadlines(heardAt: now, phi: configuration.suspicionThreshold).probe
    let silence = probeAt.duration(since: now) / length - Double(count - 1)
    let intervals = silence - 0.5 + 1 + Double(configuration.suspicionGrace)
    return intervals * interval * 1_000 + 2 * Double(hops) * latency
  }

  /// The sizes in bytes of a heartbeat, and of a ping that carries no member status.
  static let heartbeatSize = 26.0
  static let pingSize = 34.0
  /// The bytes of memory for a member without entries.
  ///
  /// This covers its record, its position in the sort order, its cell in the name index, and spare
  /// array capacity.
  static let memoryPerMember = 230.0
  /// The bytes of memory for a simulated node, excluding its members.
  static let memoryPerNode = 20_000.0
}
