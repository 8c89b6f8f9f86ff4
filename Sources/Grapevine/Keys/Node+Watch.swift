public import GrapevineCore

/// Subscribes watchers and event streams to a node's events.
extension Node {
  /// Calls `watcher` with every event about other members from now on.
  ///
  /// The returned members are a snapshot taken at the moment of subscription. The watcher's first
  /// event follows that snapshot, without a gap or a duplicate.
  ///
  /// - Complexity: O(n log(n)) in the number of members.
  @discardableResult
  public func watch(_ watcher: some Watcher) -> (members: [Member], token: WatchToken) {
    let queue = makeQueue(canCatchUp: true)
    let subscriber = Subscriber(queue: queue, thread: loop.delivery) { watcher.receive($0) }
    let members = runtime.members { hub.add(subscriber) }
    return (members, WatchToken(subscriber: subscriber, hub: hub))
  }

  /// Calls `body` with each event of one kind from now on.
  ///
  /// `body` runs on the same thread as the methods of a ``Watcher``. Events of other kinds don't
  /// count toward the subscription's queue limit. If `body` is so slow that the queue fills up,
  /// `onMissed` gets the number of missed events and a snapshot of all members; events resume from
  /// that snapshot.
  @discardableResult
  package func watch<Payload>(
    _ kind: EventKind<Payload>,
    _ body: @escaping @Sendable (Payload) -> Void,
    onMissed: @escaping @Sendable (_ count: Int, _ members: [Member]) -> Void = { _, _ in }
  ) -> WatchToken {
    let queue = makeQueue(wantsEntries: kind.isAboutKeys, accepts: kind.includes)
    let subscriber = Subscriber(queue: queue, thread: loop.delivery) { notice in
      switch notice {
      case .event(let event): kind.unpack(event, body)
      case .missed(let count, let members): onMissed(count, members)
      }
    }
    hub.add(subscriber)
    return WatchToken(subscriber: subscriber, hub: hub)
  }

  /// Returns every event about other members from now on, as an asynchronous sequence.
  ///
  /// - Complexity: O(n log(n)) in the number of members, for ``EventStream/members``.
  public func events() -> EventStream {
    let subscriber = Subscriber(queue: makeQueue())
    let members = runtime.members { hub.add(subscriber) }
    return EventStream(members: members, subscriber: subscriber, hub: hub, node: name)
  }

  func makeQueue(
    wantsEntries: Bool = true,
    canCatchUp: Bool = false,
    accepts: @escaping @Sendable (Event) -> Bool = { _ in true }
  ) -> EventQueue {
    EventQueue(
      limit: watcherQueueLimit,
      byteLimit: watcherQueueByteLimit,
      runtime: runtime,
      log: log,
      wantsEntries: wantsEntries,
      canCatchUp: canCatchUp,
      accepts: accepts
    )
  }
}
