import GrapevineHashing

/// Owns this node's outgoing channels by topic and target, and enforces their memory limits.
struct OutgoingChannels: Sendable {
  private struct Address: Hashable {
    let topic: NameKey
    let target: Destination
  }

  var table = ChannelTable<OutgoingChannel>()
  private var ids: [Address: ChannelID] = [:]
  private var topicCount = 0
  private var shared = SharedMessages()
  /// The member table's change count at the last sweep.
  private var sweptChangeCount: UInt64 = 0
  /// The earliest time for the next eviction pass, set when a pass can't free enough memory.
  private(set) var nextEvictionAt = Instant.zero
  /// The earliest time at which a full table closes its delivered channels again.
  private var nextClosingAt: Instant = .zero

  /// The bytes that each channel may always use, regardless of the other channels.
  private static var channelReserve: Int { 4_096 }
  /// The bytes by which responses without a payload may exceed the limits, in total across all
  /// channels.
  private static var responseReserve: Int { 1 << 20 }

  /// The memory that the messages use, in bytes.
  var size: Int {
    var shared = shared
    return table.size - shared.update(table)
  }

  func broadcastChannelID(on topic: String) -> ChannelID? {
    ids[Address(topic: NameKey(name: topic), target: .everyone)]
  }

  /// Sends a message to every target, or to none if any channel is full.
  mutating func send(
    _ bytes: [UInt8],
    on topic: String,
    to targets: [Destination],
    term: CallQueue.Term?,
    _ courier: inout Courier,
    _ node: inout LocalNode
  ) throws(MessageRefusal) {
    var channels: [ChannelID] = []
    if table.count + targets.count > node.configuration.messages.channelLimit / 2 {
      closeDelivered(toOpen: targets, on: topic, &node)
    }
    for target in targets {
      let address = Address(topic: NameKey(name: topic), target: target)
      channels.append(try channel(at: address, courier, &node))
    }
    // Let a response without a payload exceed the limits. A refused response is never retried, so
    // the caller would time out.
    let limit = node.configuration.messages.sendByteLimit + Self.responseReserve
    let isBareResponse = term != nil && term?.call == nil && bytes.isEmpty
    if !isBareResponse || !fits(within: limit) {
      let overhead = term?.overhead ?? MessageLog.overhead
      let size = bytes.count + overhead
      var largest = 0
      for id in channels { largest = max(largest, try ensureCapacity(for: size, in: id, &node)) }
      if largest + size > Self.channelReserve {
        try ensureTotalCapacity(for: bytes.count + channels.count * overhead, &node)
      }
    }
    shared.add(size: bytes.count, to: channels, of: table)
    for id in channels { table.update(id) { $0.append(bytes, term, &courier, &node) } }
  }

  /// Keeps a member from handling a call that hasn't reached it yet.
  mutating func withdraw(_ call: CallID, on topic: NameKey, from member: MemberKey) {
    guard let id = ids[Address(topic: topic, target: .member(member))] else { return }
    table.update(id) { $0.withdraw(call) }
  }

  mutating func expire(_ node: inout LocalNode) {
    // An empty broadcast channel stays open, and needs work only when the members change.
    let changeCount = node.members.membershipChanges
    var excess = topicCount - node.configuration.messages.topicLimit
    guard
      table.size > 0 || table.count > topicCount || sweptChangeCount != changeCount || excess > 0
    else { return }
    sweptChangeCount = changeCount
    remove { channel in
      guard channel.expire(&node) else { return true }
      guard excess > 0, channel.isSettled(node) else { return false }
      excess -= 1
      return true
    }
    shared.update(table)
  }

  /// Closes the channels that the live members don't need, if a new one would find no room.
  private mutating func closeDelivered(
    toOpen targets: [Destination],
    on topic: String,
    _ node: inout LocalNode
  ) {
    let limits = node.configuration.messages
    let new = targets.filter { ids[Address(topic: NameKey(name: topic), target: $0)] == nil }
    guard node.clock >= nextClosingAt,
      table.count + new.count > limits.channelLimit
        || new == [.everyone] && topicCount >= limits.broadcastChannelLimit
    else { return }
    nextClosingAt = node.clock + .milliseconds(100)
    remove { $0.target == .everyone ? $0.isDelivered(&node) : $0.size == 0 }
  }

  private mutating func channel(
    at address: Address,
    _ courier: borrowing Courier,
    _ node: inout LocalNode
  ) throws(MessageRefusal) -> ChannelID {
    if let id = ids[address] { return id }
    let limits = node.configuration.messages
    guard table.count < limits.channelLimit,
      address.target != .everyone || topicCount < limits.broadcastChannelLimit
    else { throw .full(setting: "channelLimit") }
    let header = ChannelHeader(
      id: mix64(node.random.next(), node.key.rawValue),
      isBroadcast: address.target == .everyone,
      sender: node.id,
      topic: address.topic.name
    )
    table.insert(OutgoingChannel(header, to: address.target, courier), as: header.id)
    ids[address] = header.id
    if header.isBroadcast { topicCount += 1 }
    return header.id
  }

  /// Makes room in a channel, and returns its size.
  private mutating func ensureCapacity(
    for size: Int,
    in id: ChannelID,
    _ node: inout LocalNode
  ) throws(MessageRefusal) -> Int {
    let limits = node.configuration.messages
    func reachedLimit(_ channel: Channel) -> String? {
      if channel.messageCount >= limits.queueLimit { return "queueLimit" }
      let isTooLarge = channel.messageCount > 0 && channel.size + size > limits.queueByteLimit
      return isTooLarge ? "queueByteLimit" : nil
    }
    let result = table.update(id) { channel in
      channel.evictMessages(&node) { reachedLimit($0) != nil }
      return (setting: reachedLimit(channel.channel), size: channel.size)
    }
    if let setting = result?.setting { throw .full(setting: setting) }
    return result?.size ?? 0
  }

  /// Frees memory under `sendByteLimit` by evicting delivered messages, largest channels first.
  private mutating func ensureTotalCapacity(for size: Int, _ node: inout LocalNode)
    throws(MessageRefusal)
  {
    let limit = node.configuration.messages.sendByteLimit
    var share = limit
    while !fits(within: limit - size) {
      if share == 0 { nextEvictionAt = node.clock + .milliseconds(10) }
      guard node.clock >= nextEvictionAt else { throw .full(setting: "sendByteLimit") }
      share = share > Self.channelReserve ? share / 4 : 0
      for id in table.ids { table.update(id) { $0.evictMessages(&node) { $0.size > share } } }
    }
  }

  private mutating func fits(within limit: Int) -> Bool {
    table.size <= limit || table.size - shared.update(table) <= limit
  }

  private mutating func remove(where isRemoved: (inout OutgoingChannel) -> Bool) {
    var removed: [Address] = []
    table.sweep { channel in
      guard isRemoved(&channel) else { return true }
      let topic = NameKey(name: channel.channel.header.topic)
      removed.append(Address(topic: topic, target: channel.target))
      return false
    }
    for address in removed { ids[address] = nil }
    ids.releaseSpareCapacity()
    topicCount -= removed.count { $0.target == .everyone }
  }
}

extension GossipConfiguration.Messages {
  /// The most channels that broadcasts may take, since calls need channels too.
  fileprivate var broadcastChannelLimit: Int { max(topicLimit, channelLimit / 2) }
}
