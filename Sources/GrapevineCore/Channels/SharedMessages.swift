/// Messages that lie in several channels, but only once in memory.
struct SharedMessages: Sendable {
  /// For each its bytes, and in each channel its number.
  private var messages: [(size: Int, places: [(channel: ChannelID, number: UInt64)])] = []

  /// Smaller ones aren't worth the bookkeeping.
  private static var sizeMinimum: Int { 1_024 }

  /// Notes a message that is about to be appended to `channels`.
  mutating func add(size: Int, to channels: [ChannelID], of table: ChannelTable<OutgoingChannel>) {
    guard channels.count > 1, size >= Self.sizeMinimum else { return }
    messages.append((size, channels.map { ($0, table[$0]?.channel.log.end.count ?? 0) }))
  }

  /// Forgets what channels have dropped; returns the bytes that their sizes count more than once.
  @discardableResult
  mutating func update(_ table: ChannelTable<OutgoingChannel>) -> Int {
    for index in messages.indices {
      messages[index].places.removeAll { table[$0]?.channel.log.first.count ?? .max > $1 }
    }
    messages.removeAll { $0.places.count < 2 }
    return messages.reduce(0) { $0 + $1.size * ($1.places.count - 1) }
  }
}
