package import GrapevineCore

// Merges what the members publish, and tracks who publishes which record.
extension MapReplica {
  /// Reads a member's changed keys of the map, or all of them if `isWhole`.
  ///
  /// A change of the member's status or instance needs all keys.
  package mutating func read(_ entries: [Entry], isWhole: Bool, of member: Member, now: Instant) {
    let name = NameKey(name: member.name)
    let old = isWhole ? sources[name].flatMap { $0.id == member.id ? $0 : nil } : nil
    if isWhole { forget(member.name, now: now) }
    var source = sources.removeValue(forKey: name) ?? Source(id: member.id, isSelf: member.isSelf)
    (source.isLive, source.isLeaving) = (member.isLive, member.isLeaving)
    var hasPages = false
    for entry in entries {
      guard let (part, suffix) = rules.parse(entry.key) else { continue }
      switch part {
      case .record: read(entry, as: NameKey(name: suffix), of: &source, now: now)
      case .page: hasPages = true
      case .presence:
        source.presence = Presence(entry.value)
        origin = min(origin, source.presence?.origin ?? .max)
        let isLoading = source.presence == nil && !entry.isDeleted
        source.loadingSince = isLoading ? old?.loadingSince ?? now : nil
        duties.hasNewSources = true
      }
    }
    if hasPages {
      let known = source.checkpoint ?? old?.checkpoint
      source.checkpoint = readPages(known: known, now: now) { member[$0] }
    }
    if !entries.isEmpty || !isWhole { sources[name] = source }
  }

  /// Merges an instance's last changes, which this node has confirmed but read only after its end.
  package mutating func read(last entries: [Entry], now: Instant) {
    var pages: [String: [UInt8]] = [:]
    for entry in entries {
      guard let (part, key) = rules.parse(entry.key) else { continue }
      if part == .page { pages[entry.key] = entry.value }
      if part == .record, let record = MapRecord(entry.value) {
        merge(record, of: NameKey(name: key), now: now)
      }
    }
    _ = readPages(known: nil, now: now) { pages[$0] }
  }

  /// Records that a member's keys are gone; its records stay in the map.
  package mutating func forget(_ member: String, now: Instant) {
    duties.hasNewSources = true
    for (key, record) in sources.removeValue(forKey: NameKey(name: member))?.records ?? [:] {
      count(record, of: key, -1, now: now)
    }
  }

  private mutating func read(_ entry: Entry, as key: NameKey, of source: inout Source, now: Instant)
  {
    if let old = source.records.removeValue(forKey: key) { count(old, of: key, -1, now: now) }
    guard let record = MapRecord(entry.value) else { return source.records.releaseSpareCapacity() }
    merge(record, of: key, now: now)
    guard source.isLive else { return }
    source.records[key] = record
    count(record, of: key, 1, now: now)
  }

  private mutating func merge(_ record: MapRecord, of key: NameKey, now: Instant) {
    clock.raise(to: record.stamp, now: now)
    content.merge(record, of: key, now: now)
  }

  private mutating func count(_ record: MapRecord, of key: NameKey, _ factor: Int, now: Instant) {
    publishedSize += factor * record.size(under: key)
    content.addPublishers(factor, of: record, key, now: now)
  }

  private mutating func readPages(known: Checkpoint?, now: Instant, value: (String) -> [UInt8]?)
    -> Checkpoint?
  {
    duties.hasNewSources = true
    var (bytes, pageCount): ([UInt8], Int) = ([], 0)
    while let page = value(rules.key(.page, "\(pageCount)")) {
      bytes += page
      pageCount += 1
    }
    let checksum = Array(bytes.suffix(MapSnapshot.checksumSize))
    guard checksum != known?.checksum else { return known }
    guard let snapshot = try? MapSnapshot(bytes) else { return nil }
    clock.raise(to: snapshot.clock, now: now)
    let checkpoint = Checkpoint(clock: snapshot.clock, checksum: checksum, pageCount: pageCount)
    let wasAhead = content.merge(snapshot, now: now)
    if latest?.checkpoint.precedes(checkpoint) ?? true {
      content.markCheckpoint(snapshot, now: now)
      latest = (checkpoint, !wasAhead.own)
      duties.checkpointSince = .never
    } else if wasAhead.other {
      latest?.isCurrent = false
    }
    return checkpoint
  }
}

extension MapReplica.Checkpoint {
  fileprivate func precedes(_ other: Self) -> Bool {
    clock == other.clock ? checksum.lexicographicallyPrecedes(other.checksum) : clock < other.clock
  }
}
