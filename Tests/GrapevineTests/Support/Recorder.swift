import Grapevine
import GrapevineTransport

/// A watcher that implements every callback and records the notices it receives.
final class Recorder: Watcher {
  private let notes = Locked<[Notice]>([])
  private let beforeNoting: @Sendable (Notice) -> Void

  init(beforeNoting: @escaping @Sendable (Notice) -> Void = { _ in }) {
    self.beforeNoting = beforeNoting
  }

  var notices: [Notice] { notes.withLock { $0 } }

  var events: [Event] {
    notices.compactMap { if case .event(let event) = $0 { event } else { nil } }
  }

  var conflicts: [MemberID] {
    events.compactMap { if case .nameConflict(_, let rival, _) = $0 { rival } else { nil } }
  }

  private func record(_ notice: Notice) {
    beforeNoting(notice)
    notes.withLock { $0.append(notice) }
  }

  func didJoin(_ member: MemberID) { record(.event(.joined(member))) }
  func didBeginToLeave(_ member: MemberID) { record(.event(.leaving(member))) }
  func didLeave(_ member: MemberID) { record(.event(.left(member))) }
  func didGoDown(_ member: MemberID) { record(.event(.down(member))) }
  func didComeUp(_ member: MemberID) { record(.event(.up(member))) }
  func didSet(_ entry: Entry, of member: MemberID) { record(.event(.keySet(member, entry))) }
  func didDelete(_ key: String, version: Version, of member: MemberID) {
    record(.event(.keyDeleted(member, key: key, version: version)))
  }
  func didExpire(_ member: MemberID) { record(.event(.expired(member))) }
  func didReplace(_ old: MemberID, by new: MemberID) { record(.event(.replaced(old, by: new))) }
  func didFindNameConflict(with rival: MemberID, at address: Endpoint) {
    // The callback doesn't pass the node's own ID, so use a placeholder.
    let own = MemberID(name: "", generation: 0)
    record(.event(.nameConflict(own: own, rival: rival, address: address)))
  }
  func didMiss(_ count: Int, members: [Member]) { record(.missed(count: count, members: members)) }
}

/// A copy of the other members' keys, rebuilt from a snapshot and the notices that follow it.
struct Mirror: Equatable {
  private(set) var keys: [String: [String: [UInt8]]] = [:]
  /// The redundant events, of which there are none if each change is delivered once.
  private(set) var repetitions: [Event] = []
  private var versions: [String: Version] = [:]

  init(_ members: [Member], _ notices: [Notice] = []) {
    start(from: members)
    for notice in notices { apply(notice) }
  }

  mutating func apply(_ notice: Notice) {
    switch notice {
    case .missed(_, let members): start(from: members)
    case .event(let event): apply(event)
    }
  }

  private mutating func start(from members: [Member]) {
    keys = [:]
    versions = [:]
    for member in members where !member.isSelf {
      versions[member.name] = member.version
      let live = member.entries
      keys[member.name] = Dictionary(uniqueKeysWithValues: live.map { ($0.key, $0.value) })
    }
  }

  private mutating func apply(_ event: Event) {
    switch event {
    case .joined(let id), .replaced(_, by: let id):
      if keys[id.name] != nil, case .joined = event { repetitions.append(event) }
      keys[id.name] = [:]
      versions[id.name] = 0
    case .keySet(let id, let entry):
      recordVersion(entry.version, of: id, event)
      keys[id.name, default: [:]][entry.key] = entry.value
    case .keyDeleted(let id, let key, let version):
      recordVersion(version, of: id, event)
      keys[id.name]?[key] = nil
    case .expired(let id):
      keys[id.name] = nil
      versions[id.name] = nil
    case .leaving, .left, .down, .up, .nameConflict: break
    }
  }

  private mutating func recordVersion(_ version: Version, of id: MemberID, _ event: Event) {
    if version <= versions[id.name] ?? 0 { repetitions.append(event) }
    versions[id.name] = version
  }

  static func == (first: Mirror, second: Mirror) -> Bool { first.keys == second.keys }
}
