import GrapevineCore
import GrapevineTransport

/// A bounded, numbered log of recent member and key changes, which `/changes` serves.
final class ChangeJournal: Sendable {
  private struct ChangeRecord {
    let number: Int
    let time: Instant
    let kind: String
    let member: MemberID
    var entry: EntryPreview?
    var detection: Detection?
  }

  private struct State {
    var lastNumber = 0
    /// The ring buffers for member changes and for key changes.
    ///
    /// They are separate so that a frequently changing key can't evict the record of a crash.
    var buffers: [[ChangeRecord]] = [[], []]
    var counts = [0, 0]
    /// The size of the values in the buffer of key changes, in bytes.
    var valueSize: Int = 0

    /// Cuts the oldest values until the rest fit.
    mutating func cutValues() {
      for offset in buffers[1].indices where valueSize > ChangeJournal.valueSizeLimit {
        let index = (counts[1] + offset) % buffers[1].count
        valueSize -= buffers[1][index].entry?.value.count ?? 0
        buffers[1][index].entry?.cut(to: ChangeJournal.textSizeLimit)
        valueSize += buffers[1][index].entry?.value.count ?? 0
      }
    }
  }

  /// A random ID by which clients detect that the process restarted and the numbering was reset.
  private let instance = SecureRandom.number()
  private let state = Locked(State())

  private static var bufferCapacity: Int { 512 }
  private static var textSizeLimit: Int { 256 }
  /// The most bytes of values that the journal keeps.
  private static var valueSizeLimit: Int { 4 << 20 }

  /// Records an engine event; must be called under the engine's lock.
  func record(_ event: EngineEvent, now: Instant) {
    guard let (kind, member, entry) = event.change else { return }
    let preview = entry.map { EntryPreview($0, limit: Self.valueSizeLimit) }
    state.withLock { state in
      // Every stream between the two processes reports the conflict again, so drop duplicates.
      if kind == "nameConflict",
        state.buffers[0].contains(where: { $0.kind == kind && $0.member == member })
      {
        return
      }
      state.lastNumber += 1
      var change = ChangeRecord(
        number: state.lastNumber,
        time: now,
        kind: kind,
        member: member,
        entry: preview
      )
      if case .detail(.down(_, let detection)) = event { change.detection = detection }
      let index = entry == nil ? 0 : 1
      if state.counts[index] < Self.bufferCapacity {
        state.buffers[index].append(change)
      } else {
        let place = state.counts[index] % Self.bufferCapacity
        state.valueSize -= state.buffers[index][place].entry?.value.count ?? 0
        state.buffers[index][place] = change
      }
      state.counts[index] += 1
      state.valueSize += preview?.value.count ?? 0
      if state.valueSize > Self.valueSizeLimit { state.cutValues() }
    }
  }

  /// Returns how the member's failure was detected; nil if that is no longer in the journal.
  func detection(of member: MemberID) -> Detection? {
    let changes = state.withLock {
      $0.buffers[0].filter { $0.member == member && $0.detection != nil }
    }
    return changes.max { $0.number < $1.number }?.detection
  }

  /// Writes the changes whose number is greater than `number`; long texts are cut unless `isWhole`.
  func write(after number: Int, isWhole: Bool, to json: inout JSONWriter) {
    let (last, changes) = state.withLock {
      ($0.lastNumber, $0.buffers.joined().filter { $0.number > number })
    }
    let (now, date) = (MonotonicClock.now(), WallClock.millisecondsSince1970())
    json.add("instance", String(instance, radix: 16))
    json.add("last", last)
    json.add("missed", max(0, last - number) - changes.count)
    json.add("changes", each: changes.sorted { $0.number < $1.number }) { json, change in
      json.add("number", change.number)
      json.add("time", date - min(date, now.since(change.time).wholeMilliseconds))
      json.add("kind", change.kind)
      json.add("member", change.member.name)
      json.add("generation", change.member.generation)
      if let detection = change.detection { json.add("by", detection.name) }
      guard var entry = change.entry else { return }
      guard change.kind == "keyDeleted" else {
        let limit = isWhole ? .max : Self.textSizeLimit
        entry.cut(to: limit)
        return entry.write(to: &json, keySizeLimit: limit)
      }
      json.add("key", entry.key)
      json.add("version", entry.version)
    }
  }
}

extension EngineEvent {
  fileprivate var change: (kind: String, member: MemberID, entry: Entry?)? {
    switch self {
    case .member(.joined(let id)): ("joined", id, nil)
    case .member(.leaving(let id)): ("leaving", id, nil)
    case .member(.left(let id)): ("left", id, nil)
    case .detail(.down(let id, _)): ("down", id, nil)
    case .member(.up(let id)): ("up", id, nil)
    case .member(.expired(let id)): ("expired", id, nil)
    case .member(.replaced(_, let id)): ("replaced", id, nil)
    case .member(.nameConflict(_, let id, _)): ("nameConflict", id, nil)
    case .detail(.suspected(let id)): ("suspected", id, nil)
    case .detail(.refuted(let id)): ("refuted", id, nil)
    case .member(.keySet(let id, let entry)), .detail(.changed(let id, let entry)):
      (entry.isDeleted ? "keyDeleted" : "keySet", id, entry)
    case .member(.keyDeleted(let id, let key, let version)):
      ("keyDeleted", id, Entry(key: key, value: [], version: version))
    default: nil
    }
  }
}
