import GrapevineCore

extension Forger {
  /// Returns a record for one of a few fixed channels, or for the channel that the engine last
  /// used.
  mutating func channelRecord() -> ChannelRecord {
    let choice = choices.byte()
    let id = choice & 0x20 == 0 ? ChannelID(choice >> 6) : channel
    let clock = choice & 0x10 == 0 ? clock : Instant(nanoseconds: choices.number())
    let header = ChannelHeader(
      id: id,
      isBroadcast: choice & 8 == 0,
      sender: Cast.id(choices.below(8), generation: Cast.generation + UInt64(choice >> 7)),
      topic: "t"
    )
    switch choice & 7 {
    case 0:
      return .segment(header, offset: choices.number(), choices.nextBytes(1 + choices.below(40)))
    case 1, 2:
      let message = choices.nextBytes(choices.below(20))
      return .segment(header, offset: choices.number(), [UInt8(message.count), 0, 0] + message)
    case 3: return .poll(header, clock: clock, first: position(), end: choices.number())
    case 4, 5:
      let bounds = (0..<5).map { _ in choices.number() }.sorted()
      let gaps = [bounds[1]..<bounds[2], bounds[3]..<bounds[4]].filter { !$0.isEmpty }
      return .receipt(id, clock: clock, offset: bounds[0], gaps: gaps)
    case 6: return .startRequest(id, since: clock)
    default: return .start(id, position(), missed: choices.number())
    }
  }

  private mutating func position() -> ChannelPosition {
    ChannelPosition(offset: choices.number(), count: choices.number())
  }
}

extension Subject {
  /// Makes the engine broadcast a message or ask a member a question.
  mutating func sendMessage(_ choice: UInt8, now: Instant) {
    let payload = [UInt8](repeating: choice, count: Int(choice >> 3) * 100)
    let names = [Cast.id(Int(choice & 3)).name]
    input { engine in
      if choice & 4 == 0 {
        try? engine.broadcast(payload, on: "t", now: now)
      } else {
        _ = try? engine.call(
          .ask,
          payload,
          on: "t",
          to: names,
          deadline: now + .seconds(1),
          now: now
        )
      }
    }
  }

  mutating func recordChannel(_ push: [UInt8]) {
    let reader = WireReader(PacketHeader.size + PushHeader.size..<push.count)
    guard ChannelSection.isPresent(push.span, reader),
      case .segment(let header, _, _)? = try? ChannelSection.read(push.span, reader).record
    else { return }
    channel = header.id
  }
}
