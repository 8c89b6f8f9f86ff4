import TestSupport
import Glibc
import GrapevineCore
import GrapevineTesting
import GrapevineTransport
import Testing

/// A generous timeout, which a test reaches only when something is broken.
let testTimeout = Duration.seconds(120)

let loopback4 = Endpoint(ipv4: 0x7F00_0001, port: 0)
let loopback6 = Endpoint(ipv6: 0, 1, port: 0)
let loopbacks = testsIPv6 ? [loopback4, loopback6] : [loopback4]

/// The network that a stream test runs on: real loopback or in-memory, which must behave alike.
struct Backend: Sendable, CustomTestStringConvertible {
  let address: Endpoint
  let network: MemoryNetwork?

  static let all =
    loopbacks.map { Backend(address: $0, network: nil) }
    + [Backend(address: loopback4, network: MemoryNetwork())]

  var testDescription: String { network == nil ? "\(address)" : "memory" }

  func listen() throws -> StreamListener {
    guard let network else { return try StreamListener(bind: address) }
    return try StreamListener(bind: address, on: network)
  }

  func connect(to endpoint: Endpoint) throws -> StreamConnection {
    guard let network else { return try StreamConnection(connectingTo: endpoint) }
    return try StreamConnection(connectingTo: endpoint, from: address, on: network)
  }
}

extension Locked {
  /// Waits until another thread's change makes `body` return a result.
  func waitForChange<Result>(_ body: (inout Value) -> Result?) throws -> Result {
    guard let result = wait(atMost: testTimeout, until: body) else { throw TimeIsUp() }
    return result
  }
}

/// Polls a condition for which no thread sends a notification.
func pollBlocking(_ condition: () -> Bool) -> Bool {
  let end = MonotonicClock.now() + testTimeout
  while !condition() {
    guard MonotonicClock.now() < end else { return false }
    usleep(500)
  }
  return true
}

/// The resources that this package could leak: sockets, anonymous inodes and its own threads.
struct ProcessResources {
  private(set) var descriptors: [String] = []
  private(set) var threads: [String] = []

  /// The number of extra descriptors that doesn't count as a leak.
  ///
  /// It is more than the testing library opens or closes meanwhile, and less than a test would leak
  /// at one descriptor per object.
  static let tolerance = 8

  init() {
    for name in Self.entries(of: "/proc/self/fd") {
      let target = Self.target(of: "/proc/self/fd/" + name)
      let isOurKind = target.hasPrefix("socket:") || target.hasPrefix("anon_inode:")
      if isOurKind { descriptors.append(target) }
    }
    for name in Self.entries(of: "/proc/self/task") {
      let thread = Self.contents(of: "/proc/self/task/" + name + "/comm")
      if thread.hasPrefix("grapevine") { threads.append(thread) }
    }
  }

  /// Whether no threads or descriptors have leaked since `before`.
  ///
  /// A descriptor leak shows only if the test has created more than `tolerance` objects.
  func hasNoLeak(since before: ProcessResources) -> Bool {
    threads.count <= before.threads.count
      && descriptors.count <= before.descriptors.count + Self.tolerance
  }

  private static func entries(of path: String) -> [String] {
    guard let directory = opendir(path) else { return [] }
    defer { closedir(directory) }
    var names: [String] = []
    while let entry = readdir(directory) {
      let name = withUnsafeBytes(of: &entry.pointee.d_name) { bytes in
        String(decoding: bytes.prefix { $0 != 0 }, as: UTF8.self)
      }
      names.append(name)
    }
    return names
  }

  private static func target(of path: String) -> String {
    let bytes = [UInt8](unsafeUninitializedCapacity: 200) { buffer, count in
      let start = UnsafeMutableRawPointer(buffer.baseAddress)?.assumingMemoryBound(to: CChar.self)
      guard let start else { return }
      count = max(0, readlink(path, start, buffer.count))
    }
    return String(decoding: bytes, as: UTF8.self)
  }

  private static func contents(of path: String) -> String {
    guard let file = fopen(path, "r") else { return "" }
    defer { fclose(file) }
    let bytes = [UInt8](unsafeUninitializedCapacity: 200) { buffer, count in
      count = fread(buffer.baseAddress, 1, buffer.count, file)
    }
    return String(decoding: bytes, as: UTF8.self)
  }
}

/// An event loop client whose callbacks are closures over the test's state.
final class TestClient<State>: EventLoopClient {
  let state: Locked<State>
  private let onAttach:
    @Sendable (inout State, EventLoop.Context, ClientID) throws(SystemError) -> Void
  private let onReady: @Sendable (inout State, UInt64, Readiness, EventLoop.Context) -> Void
  private let onDeadline: @Sendable (inout State, EventLoop.Context) -> Void
  private let onPoke: @Sendable (inout State, EventLoop.Context) -> Void
  private let onDetach: @Sendable (inout State, EventLoop.Context) -> Void

  init(
    _ state: sending State,
    onAttach:
      @escaping @Sendable (
        inout State, EventLoop.Context, ClientID
      ) throws(SystemError) -> Void = { _, _, _ in },
    onReady:
      @escaping @Sendable (
        inout State, UInt64, Readiness, EventLoop.Context
      ) -> Void = { _, _, _, _ in },
    onDeadline: @escaping @Sendable (inout State, EventLoop.Context) -> Void = { _, _ in },
    onPoke: @escaping @Sendable (inout State, EventLoop.Context) -> Void = { _, _ in },
    onDetach: @escaping @Sendable (inout State, EventLoop.Context) -> Void = { _, _ in }
  ) {
    self.state = Locked(state)
    self.onAttach = onAttach
    self.onReady = onReady
    self.onDeadline = onDeadline
    self.onPoke = onPoke
    self.onDetach = onDetach
  }

  func attach(to context: EventLoop.Context, as id: ClientID) throws(SystemError) {
    try state.withLockNotifying { (state) throws(SystemError) in
      try onAttach(&state, context, id)
    }
  }

  func ready(_ source: UInt64, _ readiness: Readiness, in context: EventLoop.Context) {
    state.withLockNotifying { onReady(&$0, source, readiness, context) }
  }

  func deadlineReached(in context: EventLoop.Context) {
    state.withLockNotifying { onDeadline(&$0, context) }
  }

  func poked(in context: EventLoop.Context) {
    state.withLockNotifying { onPoke(&$0, context) }
  }

  func detach(from context: EventLoop.Context) {
    state.withLockNotifying { onDetach(&$0, context) }
  }
}
