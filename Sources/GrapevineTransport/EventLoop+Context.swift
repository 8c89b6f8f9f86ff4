internal import CGrapevineLinux
package import GrapevineCore

extension EventLoop {
  /// The event loop's API for client callbacks: socket registration, deadlines and shared buffers.
  ///
  /// It is not `Sendable`, so it can't leave the loop's thread.
  package final class Context {
    /// The buffer for received datagrams, shared by all clients.
    package let inbox = DatagramInbox()
    /// The buffer for outgoing datagrams, shared by all clients; it is empty between callbacks.
    package let outbox = DatagramOutbox()
    /// The buffer for stream reads, shared by all clients.
    package let streamBuffer = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: 262_144)
    /// When the loop last asked which sockets are ready; what has arrived since may be unread.
    @exclusivity(unchecked) package internal(set) var polledAt: Instant = MonotonicClock.now()

    private let shared: Shared
    @exclusivity(unchecked) private var slots: [Slot] = []
    private var freeSlots: [Int] = []
    @exclusivity(unchecked) private var clients: [ClientID: Client] = [:]
    @exclusivity(unchecked) private var deadlines: Deadlines = Deadlines()

    private struct Slot {
      var generation: UInt32 = 0
      var owner: (client: any EventLoopClient, id: ClientID, source: UInt64)?
      /// The in-memory stream that supplies the readiness; nil if epoll's own events apply.
      var substituteStream: (any SubstituteStream)?
    }

    private struct Client {
      let client: any EventLoopClient
      var registrationCount = 0
    }

    init(_ shared: Shared) {
      self.shared = shared
    }

    deinit {
      streamBuffer.deallocate()
    }
  }
}

// MARK: Called by clients
extension EventLoop.Context {
  /// Sets or replaces the client's deadline; `never` clears it.
  package func setDeadline(_ deadline: Instant, for client: ClientID) {
    if clients[client] != nil { deadlines.set(deadline, for: client.rawValue) }
  }

  /// Registers a client's socket; `source` is a token that identifies the socket in callbacks.
  package func register(
    _ socket: some WatchedSocket,
    _ interest: Interest,
    as source: UInt64,
    for client: ClientID
  ) throws(SystemError) -> RegistrationID {
    guard let owner = clients[client]?.client else {
      preconditionFailure("\(client) is not on this loop")
    }
    let index = freeSlots.popLast() ?? slots.count
    if index == slots.count { slots.append(Slot()) }
    let id = RegistrationID(slot: index, generation: slots[index].generation)
    let epollInterest = socket.substituteStream == nil ? interest : .readable
    do {
      try withEpoll(of: socket) { (epoll) throws(SystemError) in
        try epoll.add(socket.rawDescriptor, epollInterest, as: id)
      }
    } catch {
      freeSlots.append(index)
      throw error
    }
    slots[index].owner = (owner, client, source)
    slots[index].substituteStream = socket.substituteStream
    clients[client]?.registrationCount += 1
    socket.substituteStream?.watch(interest)
    return id
  }

  /// Changes the interest of a registered socket.
  package func setInterest(
    _ interest: Interest,
    of socket: some WatchedSocket,
    _ id: RegistrationID
  ) {
    if let end = socket.substituteStream { return end.watch(interest) }
    EventLoop.require("change a socket's interest") {
      try withEpoll(of: socket) { try $0.modify(socket.rawDescriptor, interest, as: id) }
    }
  }

  /// Deregisters a socket; no further events are delivered for it.
  package func deregister(_ socket: some WatchedSocket, _ id: RegistrationID) {
    guard let owner = slots[id.slot].owner, slots[id.slot].generation == id.generation else {
      preconditionFailure("\(id) is already deregistered")
    }
    EventLoop.require("deregister a socket") {
      try withEpoll(of: socket) { try $0.remove(socket.rawDescriptor, id) }
    }
    clients[owner.id]?.registrationCount -= 1
    slots[id.slot].owner = nil
    slots[id.slot].substituteStream = nil
    slots[id.slot].generation &+= 1
    freeSlots.append(id.slot)
  }

  private func withEpoll<Failure>(
    of socket: some WatchedSocket,
    _ body: (borrowing Epoll) throws(Failure) -> Void
  ) throws(Failure) {
    if socket.isStreamSocket { try body(shared.streamEpoll) } else { try body(shared.epoll) }
  }
}

// MARK: Called by the loop's thread
extension EventLoop.Context {
  var clientCount: Int { clients.count }
  var earliestDeadline: Instant { deadlines.earliest() }

  func add(_ client: any EventLoopClient, as id: ClientID) throws(SystemError) {
    clients[id] = Client(client: client)
    do {
      try client.attach(to: self, as: id)
    } catch {
      removeRecord(id)
      throw error
    }
  }

  func remove(_ id: ClientID) {
    guard let record = clients[id] else { return }
    record.client.detach(from: self)
    removeRecord(id)
  }

  func poke(_ id: ClientID) {
    clients[id]?.client.poked(in: self)
  }

  /// Calls the client with the earliest expired deadline; returns false if none has expired.
  func fireDeadline(at now: Instant) -> Bool {
    guard let number = deadlines.popDue(at: now) else { return false }
    clients[ClientID(rawValue: number)]?.client.deadlineReached(in: self)
    return true
  }

  /// Delivers an event to its client, unless the socket has since been deregistered.
  func dispatch(_ id: RegistrationID, _ readiness: Readiness) {
    guard id.slot < slots.count, slots[id.slot].generation == id.generation,
      let owner = slots[id.slot].owner
    else { return }
    let stream = slots[id.slot].substituteStream
    owner.client.ready(owner.source, stream?.readiness ?? readiness, in: self)
  }

  private func removeRecord(_ id: ClientID) {
    let record = clients.removeValue(forKey: id)
    deadlines.set(.never, for: id.rawValue)
    precondition(
      record?.registrationCount == 0,
      "a client was removed before it deregistered its sockets"
    )
  }
}
