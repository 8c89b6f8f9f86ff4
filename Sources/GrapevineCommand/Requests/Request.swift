/// A task for a node, parsed from an instruction, a command's arguments or a ``ControlLine``.
enum Request: Sendable, Equatable {
  case set(key: String, value: [UInt8])
  case delete(key: String)
  case leave

  // Only instructions make these.
  case members, metrics, prometheus, help
  /// Shows all keys of a member, or one key.
  case show(name: String, key: String?)
  case listen(topic: String)
  /// Broadcasts a message, and waits only until it is queued.
  case broadcast(topic: String, payload: [UInt8])
  case send(name: String, topic: String, payload: [UInt8])
  case ask(topic: String, payload: [UInt8])
  case answer(topic: String, payload: [UInt8])

  // Only commands make these.
  case reload(keyFile: String, mode: String)
  /// Fetches a path of the status page; the exit status is the HTTP status.
  case page(path: String)
  /// Broadcasts a message, and waits until all live members have it.
  case deliver(topic: String, payload: [UInt8], timeout: Duration)
  /// Asks the members with these `names`, or else those with all `keys`, and fails if one does.
  case poll(topic: String, payload: [UInt8], names: [String], keys: [String], timeout: Duration)
  case map(MapRequest)
  case reach(name: String, timeout: Duration)
  case recover(timeout: Duration)

  /// How long a command's request waits for other members; nil if it needs none.
  var clusterTimeout: Duration? {
    switch self {
    case .deliver(_, _, let timeout), .poll(_, _, _, _, let timeout), .reach(_, let timeout),
      .recover(let timeout):
      timeout
    case .map(let request): request.timeout
    default: nil
    }
  }
}
