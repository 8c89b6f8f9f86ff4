internal import GrapevineCommandLine
internal import GrapevineCore

/// What a cluster of any size should take, computed from the configuration.
struct ScaleModel: Sendable {
  /// Seconds.
  let interval: Double
  /// Milliseconds that a packet travels, in the mean.
  let latency: Double
  let configuration = GossipConfiguration()

  init(_ options: Options) {
    interval = options.interval.seconds
    latency =
      (options.latency.lowerBound.milliseconds + options.latency.upperBound.milliseconds) / 2
  }

  /// The predictions, under the names of the figures that ``ScaleSweep`` measures.
  func figures(of size: Int) -> JSON {
    // A heartbeat to one observer every interval; every sixteenth one to a random member, and a
    // ping with its answer.
    let heartbeats = (1 + 1.0 / 16) / interval
    let pings = 2.0 / 16 / interval
    let bytes = heartbeats * ScaleModel.heartbeatSize + pings * ScaleModel.pingSize
    let hops = hops(size)
    func median(_ value: Double) -> JSON { ["p50": value] }
    return TrafficCount(packets: heartbeats + pings, packetBytes: bytes).figures.adding([
      "hops": median(Double(hops)), "propagation_ms": median(Double(hops) * latency),
      "detection_all_ms": median(crash(hops)),
      "bytes_per_member": ScaleModel.member + ScaleModel.node / Double(size),
    ])
  }

  /// A tree with so many branches at each member reaches that many times as many with each hop, and
  /// the fewer are left of an arc the more of them are its heads.
  private func hops(_ size: Int) -> Int {
    var hops = 0
    var arc = size - 1
    while arc > 0 {
      hops += 1
      // One of each part's members is its head, and the rest are one hop further.
      arc = (arc + configuration.pushFanout - 1) / configuration.pushFanout - 1
    }
    return hops
  }

  /// The silence that phi allows, less the half of an interval that has passed of it; the probes,
  /// and the time in which the suspect may refute; the suspicion and the declaration travel.
  private func crash(_ hops: Int) -> Double {
    var rhythm = Rhythm(configuration)
    let (length, count) = (configuration.interval, configuration.observerCount)
    rhythm.restart(observerCount: count)
    var now = Instant.zero
    for _ in 0..<configuration.arrivalWindow {
      now = now + length * count
      rhythm.noteArrival(at: now)
    }
    // The last heartbeat went to the observer whose turn comes before this one's.
    let probeAt = rhythm.deadlines(heardAt: now, phi: configuration.suspicionThreshold).probe
    let silence = probeAt.passed(since: now) / length - Double(count - 1)
    let intervals = silence - 0.5 + 1 + Double(configuration.suspicionGrace)
    return intervals * interval * 1_000 + 2 * Double(hops) * latency
  }

  /// Bytes of a heartbeat, and of a ping without a member status.
  static let heartbeatSize = 26.0
  static let pingSize = 34.0
  /// Bytes of memory for a member that holds nothing: its packed name and address, its place in the
  /// order, its name's cell, and what arrays keep to grow.
  static let member = 52.0
  /// Bytes of memory for a node beside its members, in the simulator.
  static let node = 20_000.0
}
