internal import CGrapevineLinux
internal import Glibc

/// The epoll events that a client subscribes to; the bits match those of ``Readiness``.
package struct Interest: OptionSet, Sendable {
  package let rawValue: UInt8
  package init(rawValue: UInt8) { self.rawValue = rawValue }

  package static let readable = Interest(rawValue: 1)
  package static let writable = Interest(rawValue: 2)
}

/// The I/O operations that a descriptor is ready for.
package struct Readiness: OptionSet, Sendable {
  package let rawValue: UInt8
  package init(rawValue: UInt8) { self.rawValue = rawValue }

  package static let readable = Readiness(rawValue: 1)
  package static let writable = Readiness(rawValue: 2)
  /// An error is pending, or both directions are closed; read from the socket to find out which.
  package static let failed = Readiness(rawValue: 4)
}

/// Identifies one registration of a descriptor with epoll.
///
/// The kernel returns the ID with each event. Unlike descriptor numbers, IDs are never reused, so a
/// stale event for a closed descriptor matches no registration.
package struct RegistrationID: Hashable, Sendable {
  let rawValue: UInt64

  init(rawValue: UInt64) {
    self.rawValue = rawValue
  }

  init(slot: Int, generation: UInt32) {
    rawValue = UInt64(generation) << 32 | UInt64(slot)
  }

  var slot: Int { Int(rawValue & 0xFFFF_FFFF) }
  var generation: UInt32 { UInt32(rawValue >> 32) }
}

/// An epoll instance.
struct Epoll: ~Copyable, Sendable {
  private let descriptor: Descriptor

  init() throws(SystemError) {
    descriptor = try System.makeEpoll()
  }

  /// The descriptor, which is readable while this instance has events.
  var rawDescriptor: CInt { descriptor.rawValue }

  /// Registers a descriptor in level-triggered mode.
  borrowing func add(
    _ watched: CInt,
    _ interest: Interest,
    as id: RegistrationID
  ) throws(SystemError) {
    try control(EPOLL_CTL_ADD, watched, interest.events, id)
  }

  /// Registers an eventfd or timerfd in edge-triggered mode, so that it never has to be read.
  borrowing func addSignal(
    _ watched: borrowing Descriptor,
    as id: RegistrationID
  ) throws(SystemError) {
    try control(EPOLL_CTL_ADD, watched.rawValue, EPOLLIN.rawValue | EPOLLET.rawValue, id)
  }

  /// Changes the interest of a registered descriptor.
  borrowing func modify(
    _ watched: CInt,
    _ interest: Interest,
    as id: RegistrationID
  ) throws(SystemError) {
    try control(EPOLL_CTL_MOD, watched, interest.events, id)
  }

  /// Deregisters a descriptor.
  borrowing func remove(_ watched: CInt, _ id: RegistrationID) throws(SystemError) {
    try control(EPOLL_CTL_DEL, watched, 0, id)
  }

  /// Fills `events` and returns the event count; if `mayBlock`, waits for at least one event.
  borrowing func wait(
    into events: UnsafeMutableBufferPointer<epoll_event>,
    mayBlock: Bool
  ) throws(SystemError) -> Int {
    try System.wait(descriptor, into: events, mayBlock: mayBlock)
  }

  private borrowing func control(
    _ action: CInt,
    _ watched: CInt,
    _ events: UInt32,
    _ id: RegistrationID
  ) throws(SystemError) {
    let event = epoll_event(events: events, data: epoll_data_t(u64: id.rawValue))
    try System.control(descriptor, action, watched, event)
  }
}

extension Interest {
  fileprivate var events: UInt32 {
    (contains(.readable) ? EPOLLIN.rawValue : 0) | (contains(.writable) ? EPOLLOUT.rawValue : 0)
  }
}

extension Readiness {
  init(_ event: epoll_event) {
    var readiness: Readiness = []
    if event.events & EPOLLIN.rawValue != 0 { readiness.insert(.readable) }
    if event.events & EPOLLOUT.rawValue != 0 { readiness.insert(.writable) }
    if event.events & (EPOLLERR.rawValue | EPOLLHUP.rawValue) != 0 { readiness.insert(.failed) }
    self = readiness
  }
}
