import GrapevineTransport

/// The state of a command that `grapevine` runs for a node, which the node's status page shows.
///
/// The page lists it for as long as this object exists.
package final class CommandHealth: Sendable {
  struct Row: Sendable {
    let owner: ObjectIdentifier
    let kind: String
    let name: String
    var problem: String?
  }

  private let rows: Locked<[Row]>?

  /// Lists a command of a `kind` such as `check`, under the name of its key, topic or election.
  package init(_ kind: String, _ name: String, on node: Node) {
    rows = node.statusRoutes?.commands
    rows?.withLock { $0.append(Row(owner: ObjectIdentifier(self), kind: kind, name: name)) }
  }

  deinit {
    let owner = ObjectIdentifier(self)
    rows?.withLock { $0.removeAll { $0.owner == owner } }
  }

  /// Shows what is wrong; nil means that the command works.
  package func show(_ problem: String?) {
    rows?.withLock { rows in
      guard let index = rows.firstIndex(where: { $0.owner == ObjectIdentifier(self) }) else {
        return
      }
      rows[index].problem = problem
    }
  }
}

extension [CommandHealth.Row] {
  func write(to json: inout JSONObject) {
    json.add("problems", each: filter { $0.problem != nil }) { json, row in
      json.add("kind", row.kind)
      json.add("name", row.name)
      json.add("problem", row.problem)
    }
  }

  /// The metric, in which commands of the same kind and name share a sample.
  var families: [MetricFamily] {
    let counts = Dictionary(map { ([$0.kind, $0.name], $0.problem == nil ? 0.0 : 1) }) { $0 + $1 }
    let samples = counts.sorted { $0.key.lexicographicallyPrecedes($1.key) }.map {
      MetricFamily.Sample(labels: [.init("kind", $0[0]), .init("name", $0[1])], value: $1)
    }
    let help = "Checks, handlers, watchers and jobs that fail or are stuck."
    let family = MetricFamily(
      name: "grapevine_problems",
      help: help,
      kind: .gauge,
      samples: samples
    )
    return isEmpty ? [] : [family]
  }
}
