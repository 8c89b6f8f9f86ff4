// Checks the range of each setting.
extension GossipConfiguration {
  /// Checks that every setting is in its range.
  ///
  /// - Throws: ``InvalidConfiguration`` for the first setting that is out of range.
  public func validate() throws(InvalidConfiguration) {
    try check("interval", interval, .milliseconds(10), .seconds(3_600))
    if let label {
      try InvalidConfiguration.check(word: label, name: "gossip.label", value: "“\(label)”")
    }
    try check("maximumPacketSize", maximumPacketSize, Self.packetSizeMinimum...65_507)
    try check("burst", burst, 1...64)
    try check("packetQueueLimit", packetQueueLimit, 64...(1 << 20))
    try check("streamThreshold", streamThreshold, 1_024...(1 << 30))
    try check("streamTimeout", streamTimeout, .milliseconds(100), .seconds(600))
    try check("streamQueueLimit", streamQueueLimit, 65_536...(1 << 30))
    try check("streamMemoryLimit", streamMemoryLimit, (1 << 20)...(1 << 40))
    try check("inboundStreamLimit", inboundStreamLimit, 1...65_536)
    try check("outboundStreamLimit", outboundStreamLimit, 1...65_536)
    try check("nameCheckTimeout", nameCheckTimeout, .milliseconds(10), .seconds(600))
    try check("seedLimit", seedLimit, 1...(1 << 20))
    try check("joinLimit", joinLimit, 1...(1 << 20))
    try check("observerCount", observerCount, 1...8)
    try check("pushFanout", pushFanout, 2...16)
    try check("pushRedundancy", pushRedundancy, 1...4)
    try check("pushHopLimit", pushHopLimit, 1...64)
    try check("pushLimit", pushLimit, 1...1_000)
    try check("membershipPushLimit", membershipPushLimit, 16...4_096)
    try check("pushPause", pushPause, .zero, .seconds(1))
    try check("suspicionThreshold", suspicionThreshold, 1...64)
    try check("arrivalWindow", arrivalWindow, 4...1_024)
    try check("silenceLimit", silenceLimit, 3...1_000)
    try check("relayCount", relayCount, 0...16)
    try check("verificationLimit", verificationLimit, 1...1_024)
    try check("relayLimit", relayLimit, 16...65_536)
    try check("suspicionGrace", suspicionGrace, 1...100)
    try check("singleSuspicionGrace", singleSuspicionGrace, 1...1_000)
    try check("flapPenaltySpan", flapPenaltySpan, 0...10_000)
    try check("healthLimit", healthLimit, 1...64)
    try check("replicationWaitLimit", replicationWaitLimit, 1...(1 << 20))
    try check("lockGrace", lockGrace, .milliseconds(1), .seconds(600))
    try check("minorityWait", minorityWait ?? .zero, .zero, .seconds(86_400))
    try check("lockMemoryLimit", lockMemoryLimit, 1...(1 << 24))
    try check("compactThreshold", compactThreshold, 1...(1 << 30))
    try check("tombstoneAge", tombstoneAge, .zero, .seconds(86_400 * 365))
    try check("memberExpiry", memberExpiry, .milliseconds(1), .seconds(86_400 * 365))
    try check(
      "memberTombstoneLifetime",
      memberTombstoneLifetime,
      .milliseconds(1),
      .seconds(86_400 * 365)
    )
    try check("memberTombstoneLimit", memberTombstoneLimit, 1...(1 << 24))
    try check("memberLimit", memberLimit, 2...(1 << 24))
    try check("entryLimit", entryLimit, 1...(1 << 30))
    try check("keySizeLimit", keySizeLimit, 1...65_535)
    try check("valueSizeLimit", valueSizeLimit, 0...(1 << 23))
    try check("remoteStateLimit", remoteStateLimit, 0...(1 << 46))
    try check("messages.retention", messages.retention, .seconds(1), .seconds(300))
    try check("messages.queueLimit", messages.queueLimit, 1...(1 << 24))
    try check("messages.queueByteLimit", messages.queueByteLimit, 1_024...(1 << 40))
    try check("messages.sendByteLimit", messages.sendByteLimit, (1 << 21)...(1 << 40))
    try check("messages.receiveByteLimit", messages.receiveByteLimit, (1 << 21)...(1 << 40))
    try check("messages.channelLimit", messages.channelLimit, 1...(1 << 24))
    try check("messages.topicLimit", messages.topicLimit, 1...65_536)
    try check("messages.callLimit", messages.callLimit, 1...65_536)
    try check("messages.answerLimit", messages.answerLimit ?? 1, 1...65_536)
    try check("messages.window", messages.window, 32_768...(1 << 20))
    try check("messages.rateLimit", messages.rateLimit, 16_384...(1 << 40))
  }

  /// Checks a zone's name, without the white space around it.
  package func check(zone: String) throws(InvalidConfiguration) {
    let name = zone.trimmed.utf8
    guard ZoneName.isValid(name) else {
      throw InvalidConfiguration(name: "zone", value: zone, rule: ZoneName.rule)
    }
    let rule = "at least \(name.count), the length of the zone's name"
    try check("valueSizeLimit", "\(valueSizeLimit)", valueSizeLimit >= name.count, rule)
  }

  private func check(
    _ name: String,
    _ value: Int,
    _ range: ClosedRange<Int>
  ) throws(InvalidConfiguration) {
    try check(
      name,
      "\(value)",
      range.contains(value),
      "\(range.lowerBound) to \(range.upperBound)"
    )
  }

  private func check(
    _ name: String,
    _ value: Duration,
    _ minimum: Duration,
    _ maximum: Duration
  ) throws(InvalidConfiguration) {
    try check(name, "\(value)", minimum <= value && value <= maximum, "\(minimum) to \(maximum)")
  }

  private func check(
    _ name: String,
    _ value: String,
    _ isValid: Bool,
    _ rule: String
  ) throws(InvalidConfiguration) {
    guard !isValid else { return }
    throw InvalidConfiguration(name: "gossip." + name, value: value, rule: rule)
  }
}
