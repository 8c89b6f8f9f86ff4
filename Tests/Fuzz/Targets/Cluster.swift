import GrapevineCore

/// A few engines, the network between them, and a clock that the fuzz input controls.
struct Cluster {
  var subjects: [Subject] = []
  var now = Self.start
  /// The packets in flight.
  var packets: [Packet] = []
  /// Whether all traffic so far has come unmodified from the engines.
  var isHonest = true
  /// Every identity that an engine has had.
  private var usedIDs: [MemberID] = []
  private var seed: UInt64 = 1
  let setting: Setting
  /// How many more deadlines the input may run; they are the most expensive operation.
  var deadlinesLeft = 16

  /// The start time, which is nonzero so that earlier instants exist.
  static let start = Instant(nanoseconds: 3_600_000_000_000)
  /// The maximum number of packets in flight; beyond it, the oldest is dropped.
  static let packetLimit = 64

  struct Packet {
    var source: Endpoint
    var target: Endpoint
    var bytes: [UInt8]
  }

  init(_ count: Int, _ setting: Setting) {
    self.setting = setting
    for index in 0..<count {
      subjects.append(subject(index, Cast.id(index)))
    }
  }

  private mutating func subject(_ index: Int, _ id: MemberID) -> Subject {
    seed += 1
    recordID(id)
    return Subject(
      Engine(
        id: id,
        endpoint: Cast.endpoints[index],
        configuration: setting.configuration,
        seed: seed,
        now: now
      )
    )
  }

  /// Crashes an engine, and starts a new one at its address.
  mutating func restart(_ index: Int, as id: MemberID) {
    if isHonest { checkHonesty() }
    subjects[index] = subject(index, id)
    for other in subjects.indices where other != index {
      for socket in subjects[other].sockets where socket.peer?.index == index {
        subjects[other].close(socket.id, .reset, now: now)
      }
    }
    collect()
  }

  /// Records an identity; reusing one turns off the honesty checks, as writes can't be attributed.
  private mutating func recordID(_ id: MemberID) {
    if usedIDs.contains(id) { isHonest = false }
    usedIDs.append(id)
  }

  // MARK: Engine input and output

  /// Gives an engine an input, and collects its output.
  mutating func drive(_ index: Int, _ body: (inout Subject, Instant) -> Void) {
    body(&subjects[index], now)
    collect()
  }

  /// Moves the engines' outgoing packets into the network.
  mutating func collect() {
    for index in subjects.indices {
      for outgoing in subjects[index].outbox {
        if packets.count == Self.packetLimit { packets.removeFirst() }
        packets.append(
          Packet(
            source: Cast.endpoints[index],
            target: outgoing.target,
            bytes: outgoing.bytes
          )
        )
      }
      subjects[index].outbox.removeAll(keepingCapacity: true)
      for id in subjects[index].raised { recordID(id) }
      subjects[index].raised.removeAll()
    }
    resetAbortedPeers()
  }

  /// Resets the other ends of aborted connections.
  private mutating func resetAbortedPeers() {
    for index in subjects.indices where !subjects[index].abortedPeers.isEmpty {
      let severed = subjects[index].abortedPeers
      subjects[index].abortedPeers = []
      for peer in severed { subjects[peer.index].close(peer.id, .reset, now: now) }
      collect()
    }
  }

  func subject(at endpoint: Endpoint) -> Int? {
    subjects.indices.first { Cast.endpoints[$0] == endpoint }
  }

  mutating func deliver(_ packet: Packet) {
    guard let index = subject(at: packet.target) else { return }
    drive(index) { $0.receive(packet.bytes, from: packet.source, now: $1) }
  }

  // MARK: Time

  /// Advances through the next deadlines, and delivers all traffic after each.
  ///
  /// The engine at index `mute` is cut off and runs no timers.
  mutating func run(deadlines: Int, mute: Int? = nil) {
    for _ in 0..<deadlines {
      var next = Instant.never
      for index in subjects.indices where index != mute {
        next = min(next, subjects[index].deadline)
      }
      guard next < .never else { return }
      now = max(now, next)
      for index in subjects.indices where index != mute {
        guard subjects[index].deadline <= now else { continue }
        drive(index) { $0.advance(to: $1) }
      }
      settle(mute: mute)
    }
  }

  /// Delivers all traffic in flight, for a bounded number of rounds.
  mutating func settle(mute: Int? = nil) {
    for _ in 0..<24 where !packets.isEmpty || hasStreamWork(mute: mute) {
      let arriving = packets
      packets = []
      for packet in arriving {
        if let mute, packet.source == Cast.endpoints[mute] || packet.target == Cast.endpoints[mute]
        {
          continue
        }
        deliver(packet)
      }
      for index in subjects.indices where index != mute {
        for id in socketIDs(of: index, mute: mute) { serve(index, id, byteCount: .max) }
      }
    }
  }

  /// Returns IDs rather than sockets, because a retained socket makes each write copy its buffer.
  private func socketIDs(of index: Int, mute: Int?) -> [StreamID] {
    var ids: [StreamID] = []
    for position in subjects[index].sockets.indices
    where mute == nil || subjects[index].sockets[position].peer?.index != mute {
      ids.append(subjects[index].sockets[position].id)
    }
    return ids
  }

  private func hasStreamWork(mute: Int?) -> Bool {
    // Iterate by index to avoid copying the engines.
    subjects.indices.contains { index in
      index != mute
        && subjects[index].sockets.contains {
          ($0.isConnecting || $0.isFinishing || !$0.outgoing.isEmpty)
            && (mute == nil || $0.peer?.index != mute)
        }
    }
  }

  // MARK: Streams

  /// Advances one connection: establishes it, transfers up to `byteCount` bytes, or closes it.
  mutating func serve(_ index: Int, _ id: StreamID, byteCount: Int) {
    guard let position = subjects[index].socketIndex(id) else { return }
    if subjects[index].sockets[position].isConnecting {
      connect(index, subjects[index].sockets[position])
      return
    }
    let peer = subjects[index].sockets[position].peer
    let bytes = subjects[index].write(id, upTo: byteCount, now: now)
    if let peer, !bytes.isEmpty {
      subjects[peer.index].received(peer.id, bytes, now: now)
    }
    if let rest = subjects[index].socketIndex(id), subjects[index].sockets[rest].isFinishing,
      subjects[index].sockets[rest].outgoing.isEmpty
    {
      cut(index, id, .ended, atPeer: .ended)
    }
    collect()
  }

  private mutating func connect(_ index: Int, _ socket: Subject.Socket) {
    guard let other = subject(at: socket.target) else {
      drive(index) { $0.close(socket.id, .unreachable, now: $1) }
      return
    }
    let accepted = subjects[other].accept(
      from: Cast.endpoints[index],
      peer: (index, socket.id),
      now: now
    )
    guard let position = subjects[index].socketIndex(socket.id) else { return }
    subjects[index].sockets[position].peer = (other, accepted)
    drive(index) { $0.opened(socket.id, now: $1) }
  }

  /// Closes both ends of a connection.
  mutating func cut(
    _ index: Int,
    _ id: StreamID,
    _ closure: StreamClosure,
    atPeer peerClosure: StreamClosure
  ) {
    guard let position = subjects[index].socketIndex(id) else { return }
    let peer = subjects[index].sockets[position].peer
    subjects[index].close(id, closure, now: now)
    if let peer { subjects[peer.index].close(peer.id, peerClosure, now: now) }
    collect()
  }
}
