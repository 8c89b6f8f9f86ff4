// Opens and flushes this node's streams to other members.
extension LocalNode {
  /// Opens a stream, whose outcome goes to `owner`.
  @discardableResult
  mutating func open(
    _ purpose: StreamPurpose,
    to target: Endpoint,
    peer: MemberKey? = nil,
    for owner: StreamOwner,
    deadline: Instant? = nil
  ) -> StreamID {
    metrics.streamsOut += 1
    let defaultDeadline = purpose.hasFixedDeadline ? clock.advanced(by: nameCheckTimeout) : nil
    return streams.add(
      purpose,
      with: target,
      peer: peer,
      for: owner,
      deadline: deadline ?? defaultDeadline,
      now: clock
    )
  }

  /// Opens a stream to the member in a slot.
  @discardableResult
  mutating func open(
    _ purpose: StreamPurpose,
    to slot: Int,
    for owner: StreamOwner,
    deadline: Instant? = nil
  ) -> StreamID {
    let (target, peer) = (members.endpoint(inSlot: slot), members.key(inSlot: slot))
    return open(purpose, to: target, peer: peer, for: owner, deadline: deadline)
  }

  /// Hands a stream's queued messages to the driver; returns whether the queue can accept more.
  @discardableResult
  mutating func flush(_ id: StreamID) -> Bool { streams.flush(id, &outbox.metrics) }
}
