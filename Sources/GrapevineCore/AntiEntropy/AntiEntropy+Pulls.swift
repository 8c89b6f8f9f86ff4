// Answers pulls, within the window that the peer has named.
extension AntiEntropy {
  /// The least share of an answer that a member gets in its turn, in bytes.
  ///
  /// Smaller shares would fill the answer with the headers of sections.
  private static var minimumShare: Int { 512 }

  /// Sends what the peer lacks, and returns whether some of it didn't fit.
  ///
  /// The members take turns. The answer has at least one packet, so that the peer can ask again.
  static func answer(
    _ pull: PullRequest,
    _ diff: DigestDiff,
    isPaced: Bool,
    refusesStream: Bool,
    to target: Endpoint,
    _ node: inout LocalNode
  ) -> Bool {
    // This size leaves room for the end of the answer.
    let size = Collector.capacity(node)
    let limit = min(node.configuration.burst, max(1, pull.window / PullRequest.answersPerWindow))
    var packer = SectionPacker(
      size: size,
      packetLimit: limit,
      pieceLimit: pull.window > PullRequest.windowMinimum ? PullRequest.windowLimit : 0
    )
    // A stream is faster for much data, but fills the queue of a link that is already full.
    var flags: Delta.Flags = !isPaced && needsStream(diff, node) ? [.final, .stream] : .final
    var queue: [PendingSection] = flags.contains(.stream) ? [] : diff.missing
    node.random.shuffle(&queue)
    let share = max(minimumShare, limit * size / max(1, queue.count))
    var index = 0
    while index < queue.count {
      var item = queue[index]
      index += 1
      guard let slot = node.members.slot(of: item.key) else { continue }
      let outcome = packer.add(&item, of: node.members[slot], share: share, now: node.clock)
      node.metrics.entriesOut += exchange(&item.sentCount, with: 0)
      switch outcome {
      case .complete: break
      case .partial: queue.append(item)
      case .bufferFull: flags.insert(.more)
      case .needsStream: flags.insert(.stream)
      }
    }
    if refusesStream { flags.remove(.stream) }
    let packets: [[UInt8]] = packer.packets.isEmpty ? [[]] : packer.packets
    let end = Signal.answer(pull.sequence, packetCount: UInt8(packets.count))
    for (index, packet) in packets.enumerated() {
      let isLast = index == packets.count - 1
      node.metrics.deltasOut += 1
      node.send(.delta, to: target) { [key = node.key] bytes in
        bytes.append(isLast ? flags.rawValue : 0)
        bytes += packet
        if isLast { end.writeSection(of: key, to: &bytes) }
      }
    }
    return flags.contains(.more)
  }
}
