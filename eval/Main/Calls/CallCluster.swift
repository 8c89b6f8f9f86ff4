internal import Grapevine
internal import GrapevineCore
internal import GrapevineTransport

/// Three nodes in this process, and the library's calls that `eval calls` times on them.
final class CallCluster: Sendable {
  private typealias Row = Calls.Row

  let nodes: [Node]
  private let bare: BarePeers
  private let arrivals: Arrivals = Arrivals()
  private let table: Locked<[String: [UInt8]]> = Locked([:])
  private let keys: [String] = (0..<1_000).map { "key-\($0)" }
  private let small: [UInt8] = Array(repeating: 1, count: 100)

  /// Longer than the pause between two pushes.
  private static var idleTime: Duration { .milliseconds(25) }

  init() async throws {
    (nodes, bare) = try (["a", "b", "c"].map(SendSpeed.makeNode), BarePeers())
    for node in nodes.dropFirst() { try await node.join(["\(nodes[0].address)"]) }
    for node in nodes { try await node.waitForSize(3) }
  }

  func rows() async throws -> [Calls.Row] {
    try await localRows() + writeRows() + messageRows() + lockRows()
  }

  /// Returns a value of this size that differs for each number.
  private static func value(_ number: Int, size: Int) -> [UInt8] {
    var bytes = [UInt8](repeating: 1, count: size)
    bytes.overwrite(at: 0, number, size: 4)
    return bytes
  }

  private func localRows() async throws -> [Row] {
    let (node, local) = (nodes[0], ClusterKey<[UInt8]>("local/"))
    let (names, view) = (keys.map { local[$0].name }, node.view(withPrefix: local))
    let map = try await node.sharedMap(local)
    for key in keys {
      try node.set(local[key], small)
      try await map.set(key, small)
      table.withLock { $0[key] = small }
    }
    func read(_ name: String, _ body: @escaping @Sendable (Int) -> Bool) -> Row {
      Row(name: name, batch: keys.count) { [keys] _ in
        precondition(keys.indices.allSatisfy(body), "a key is missing")
      } floor: { [table, keys] _ in
        precondition(keys.allSatisfy { key in table.withLock { $0[key] } != nil })
      }
    }
    let write = Row(name: "set, 100 B", pause: Self.idleTime, batch: keys.count) { number in
      for name in names { try node.set(name, Self.value(number, size: 100)) }
    } floor: { [table, keys] number in
      for key in keys { table.withLock { $0[key] = Self.value(number, size: 100) } }
    }
    return [
      read("value(of:)") { node.value(of: names[$0], member: "a") != nil },
      read("members") { _ in node.members.count > 1 },
      read("a key of a view") { [keys] in !view.current[keys[$0]].isEmpty },
      read("a key of a shared map") { [keys] in map.current[keys[$0]] != nil }, write,
    ]
  }

  private func writeRows() async throws -> [Row] {
    let (node, viewed) = (nodes[0], ClusterKey<[UInt8]>("viewed"))
    let (mapped, confirmed) = (ClusterKey<[UInt8]>("mapped"), ClusterKey<[UInt8]>("confirmed"))
    for other in nodes.dropFirst() {
      let (view, map) = (other.view(of: viewed), try await other.sharedMap(mapped))
      _ = try await other.sharedMap(confirmed)
      Task { for await items in view where !items.isEmpty { arrivals.add() } }
      Task { for await entries in map where !entries.isEmpty { arrivals.add() } }
    }
    let maps = try await (node.sharedMap(mapped), node.sharedMap(confirmed))
    return [("100 B", 100), ("500 kB", 500_000)].flatMap { [bare, arrivals] label, size in
      let bytes = Self.value(0, size: size)
      func row(_ name: String, isConfirmed: Bool, _ write: @escaping Row.Work) -> Row {
        Row(name: "\(name), \(label)", pause: Self.idleTime) { number in
          try await write(number)
          if !isConfirmed { await arrivals.take(2) }
        } floor: { _ in
          try await isConfirmed ? bare.call(bytes, to: 2) : bare.deliver(bytes, to: 2)
        }
      }
      return [
        row("set, until two views have it", isConfirmed: false) {
          try node.set(viewed, Self.value($0 + size, size: size))
        },
        row("set and waitForReplication", isConfirmed: true) {
          try await node.waitForReplication(of: node.set(confirmed, Self.value($0, size: size)))
        },
        row("a map's set, until two loops have it", isConfirmed: false) { number in
          Task.immediate { try await maps.0.set("key", Self.value(number, size: size)) }
        },
        row("a map's set", isConfirmed: true) {
          try await maps.1.set("key", Self.value($0, size: size))
        },
      ]
    }
  }

  private func messageRows() throws -> [Row] {
    let (node, question) = (nodes[0], ClusterQuestion<[UInt8], Void>("question"))
    let sharded = ClusterQuestion<[UInt8], Void>("sharded").sharded(into: 1)
    for other in nodes.dropFirst() {
      try other.receive("broadcast") { [arrivals] _ in arrivals.add() }
      try other.receive("send") { _ in }
      try other.answer(question) { _, _ in }
    }
    Task { try await nodes[1].serve(sharded, load: { _ in }, answer: { _, _, _ in }) }
    let sizes = [("100 B", 100), ("50 kB", 50_000), ("1 MiB", 1 << 20)]
    return sizes.flatMap { [bare, arrivals] label, size in
      let bytes = Self.value(0, size: size)
      func call(_ name: String, to count: Int, _ call: @escaping Row.Work) -> Row {
        Row(name: "\(name), \(label)", call: call) { _ in try await bare.call(bytes, to: count) }
      }
      let broadcast = Row(name: "broadcast, until two have it, \(label)", pause: Self.idleTime) {
        _ in
        try node.broadcast("broadcast", bytes)
        await arrivals.take(2)
      } floor: { _ in
        try await bare.deliver(bytes, to: 2)
      }
      return [
        broadcast, call("send", to: 1) { _ in try await node.send("send", bytes, to: "b") },
        call("ask", to: 1) { _ in try await node.ask(question, bytes, to: "b") },
        call("ask two members", to: 2) { _ in
          for await _ in try await node.ask(question, bytes, to: .named(["b", "c"])) {}
        },
        call("sharded ask", to: 1) { _ in try await node.ask(sharded, bytes, key: "key") },
      ]
    }
  }

  private func lockRows() async throws -> [Row] {
    let (rings, found) = AsyncStream.makeStream(of: LockRing.self)
    for node in nodes {
      Task {
        try await node.withLocks(prefix: "rows") { ring in
          if node === nodes[0] { found.yield(ring) }
          try await Task.sleep(for: .seconds(3_600))
        }
      }
    }
    guard let ring = await rings.first(where: { _ in true }) else { return [] }
    while ring.memberIDs.count < nodes.count { try await Task.sleep(for: .milliseconds(10)) }
    let owned = keys.filter(ring.owns)
    let lock = Row(name: "lock and unlock") { number in
      ring.unlock(try await ring.lock(owned[number % owned.count]).key)
    } floor: { [bare, small] _ in
      try await bare.call(small, to: 2)
    }
    return [lock]
  }
}
