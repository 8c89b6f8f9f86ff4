internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

// Runs `grapevine map`.
extension Executor {
  private typealias Map = SharedMap<[UInt8]>

  func run(_ request: MapRequest) async throws -> CInt {
    let map: Map = try await node.sharedMap(ClusterKey(request.name), timeout: request.timeout)
    func line(_ event: String, _ key: String, _ value: [UInt8]?) -> SessionLine {
      let text = value.map { " = \(ByteText.formatted($0))" } ?? " was deleted"
      let fields: JSON = ["map": request.name, "key": key]
      return SessionLine(event, ByteText.word(key) + text, fields.adding(value?.fields ?? [:]))
    }
    switch (request.action, request.key) {
    case (.set, let key?):
      try await requireKeeper(of: map, request)
      try await map.set(key, request.value, timeout: request.timeout)
      output.confirm(line("set", key, request.value))
    case (.delete, let key?):
      _ = try value(of: key, in: map)
      try await requireKeeper(of: map, request)
      try await map.delete(key, timeout: request.timeout)
      output.confirm(line("deleted", key, nil))
    case (.get, let key?):
      let value = try value(of: key, in: map)
      try output.style == .pipe ? output.write(value) : output.print(line("get", key, value))
    case (.watch, _):
      var last = Map.Snapshot()
      for await entries in map {
        let (set, deleted) = entries.changes(since: exchange(&last, with: entries))
        for (key, value) in set { try output.print(line("set", key, value)) }
        for key in deleted { try output.print(line("deleted", key, nil)) }
      }
      guard Task.isCancelled else { throw CommandError("the node has stopped") }
    default: for (key, value) in map.current { try output.print(line("get", key, value)) }
    }
    return 0
  }

  private func value(of key: String, in map: Map) throws -> [UInt8] {
    if let value = map.current[key] { return value }
    throw CommandError(
      missing: "key",
      key,
      among: map.current.prefix(1_000).map { ByteText.word($0.key) }
    )
  }

  /// Asks the nodes of the command to keep the map, and fails if a write would end with this one.
  private func requireKeeper(of map: Map, _ request: MapRequest) async throws {
    try node.set(KeptMaps.marker[request.name], ())
    guard session == nil, try await !map.waitForPeer(timeout: request.timeout) else { return }
    throw CommandError(
      "no member uses the map “\(Argument(request.name))”, so the write would be lost: "
        + "check the name, or start a grapevine node"
    )
  }
}
