/// Tracks messages whose storage several channels share, so that their memory is counted only once.
struct SharedMessages: Sendable {
  /// The size of each shared message, and its sequence number in each channel that contains it.
  private var messages: [(size: Int, places: [(channel: ChannelID, number: UInt64)])] = []

  /// The size below which a message isn't worth tracking.
  private static var minimumSize: Int { 1_024 }

  /// Records a message that is about to be appended to `channels`.
  mutating func add(size: Int, to channels: [ChannelID], of table: ChannelTable<OutgoingChannel>) {
    guard channels.count > 1, size >= Self.minimumSize else { return }
    let places = channels.compactMap { table[$0]?.channel }
      .map { ($0.header.id, $0.releasedCount + UInt64($0.messageCount)) }
    messages.append((size, places))
  }

  /// Forgets dropped messages, and returns the number of bytes that the channel sizes overcount.
  @discardableResult
  mutating func update(_ table: ChannelTable<OutgoingChannel>) -> Int {
    for index in messages.indices {
      messages[index].places.removeAll { table[$0]?.channel.releasedCount ?? .max > $1 }
    }
    messages.removeAll { $0.places.count < 2 }
    messages.releaseSpareCapacity()
    return messages.reduce(0) { $0 + $1.size * ($1.places.count - 1) }
  }
}
