import GrapevineSimulation

/// The properties of a ``VirtualCluster``'s network.
public struct VirtualNetwork: Sendable, Hashable {
  /// The range of one-way latencies, within 0 to 10 s.
  public var latency: ClosedRange<Duration>
  /// The fraction of packets that are lost, 0 to 1; on streams, a loss only causes a delay.
  public var loss: Double
  /// The fraction of datagrams that arrive twice, 0 to 1.
  public var duplication: Double
  /// The fraction of datagrams that are reordered, 0 to 1.
  ///
  /// Such a datagram is delayed by up to 20 ms, so that later datagrams can overtake it.
  public var reordering: Double
  /// The largest datagram that the network carries, 0 to 65,507 bytes; larger ones are lost.
  public var datagramSizeLimit: Int

  /// Creates a network without faults, with latencies of 0.5 to 1.5 ms by default.
  public init(
    latency: ClosedRange<Duration> = .microseconds(500)...(.microseconds(1_500)),
    loss: Double = 0,
    duplication: Double = 0,
    reordering: Double = 0,
    datagramSizeLimit: Int = 65_507
  ) {
    self.latency = latency
    self.loss = loss
    self.duplication = duplication
    self.reordering = reordering
    self.datagramSizeLimit = datagramSizeLimit
  }

  func conditions() throws(VirtualClusterError) -> NetworkConditions {
    guard latency.lowerBound >= .zero, latency.upperBound <= .seconds(10) else {
      throw VirtualClusterError(.invalidValue, "a latency is 0 to 10 s, not \(latency)")
    }
    guard 0...65_507 ~= datagramSizeLimit else {
      throw VirtualClusterError(
        .invalidValue,
        "the largest datagram has 0 to 65507 bytes, not \(datagramSizeLimit)"
      )
    }
    var conditions = NetworkConditions()
    conditions.latency = .uniform(latency)
    conditions.loss = try ratio(loss, "loss")
    conditions.duplication = try ratio(duplication, "duplication")
    conditions.reordering = try ratio(reordering, "reordering")
    conditions.datagramSizeLimit = datagramSizeLimit
    return conditions
  }

  private func ratio(_ share: Double, _ name: String) throws(VirtualClusterError) -> Ratio {
    guard 0...1 ~= share else {
      throw VirtualClusterError(.invalidValue, "the share of \(name) is 0 to 1, not \(share)")
    }
    return Ratio(share)
  }
}
