/// Holds the events of a ``PeerMember`` until it is asked for them, in memory reserved beforehand.
struct EventRecord {
  private enum Event {
    case has(mark: Int)
    case knows(count: Int)
    case down(name: String)
  }

  /// The number of marks that the members of all systems can tell apart; a run takes ten.
  static let markLimit: Int = 2_048

  /// The size of the cluster, including this member.
  var expectedCount: Int = 0
  private var knownCount: Int = 1
  private var hasMark: [Bool] = Array(repeating: false, count: markLimit)
  private var events: [(time: Int, event: Event)] = []

  init() { events.reserveCapacity(Self.markLimit) }

  /// Records the mark with which a value begins, unless it is known.
  mutating func recordValue(_ value: [UInt8]) {
    guard value.count >= 2, case let mark = Int(value[0]) << 8 | Int(value[1]),
      mark < Self.markLimit, !exchange(&hasMark[mark], with: true)
    else { return }
    events.append((Mesh.now, .has(mark: mark)))
  }

  /// Returns a value that begins with `mark`, and differs from the one of the write before.
  static func value(mark: Int, writeCount: Int) -> [UInt8] {
    [mark >> 8, mark, writeCount >> 8, writeCount].map(UInt8.init(truncatingIfNeeded:))
  }

  mutating func recordJoin() {
    knownCount += 1
    if knownCount == expectedCount { events.append((Mesh.now, .knows(count: knownCount))) }
  }

  mutating func recordDown(_ name: String) { events.append((Mesh.now, .down(name: name))) }

  /// Removes the events, and returns them as the lines of a ``Mesh``.
  mutating func drainLines() -> [String] {
    defer { events.removeAll(keepingCapacity: true) }
    return events.map { time, event in
      switch event {
      case .has(let mark): "\(time) has \(mark)"
      case .knows(let count): "\(time) knows \(count)"
      case .down(let name): "\(time) down \(name)"
      }
    }
  }
}
