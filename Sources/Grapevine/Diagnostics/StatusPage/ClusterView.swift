import GrapevineCore
import GrapevineSharding
import GrapevineTransport

/// Renders a snapshot of a node's view of the cluster as JSON for the status page.
///
/// It reads a copy of the engine, so it does not block the node.
struct ClusterView {
  let engine: Engine
  let now: Instant
  let report: EngineReport
  private let peers: [MemberID: PeerReport]
  let rings: [RingMonitor.Ring]
  let date = WallClock.millisecondsSince1970()

  /// The start of 2020 in Unix milliseconds, the lowest generation that is shown as a start time.
  ///
  /// By default, a member's generation is the time at which it started.
  private static var earliestStart: UInt64 { 1_577_836_800_000 }

  init(of node: Node) {
    rings = node.hub.rings?.rings(at: node.peerPublisher.changeCount, node.runtime) ?? []
    (engine, now) = node.runtime.copyEngine()
    report = engine.report(now: now)
    peers = Dictionary(report.peers.map { ($0.id, $0) }) { first, _ in first }
  }

  func writeStatus(to json: inout JSONWriter) {
    json.add("name", report.id.name)
    json.add("generation", report.id.generation)
    json.add("address", report.endpoint.description)
    json.add("zone", engine.configuration.zone)
    json.add("label", engine.configuration.label)
    json.add("intervalMilliseconds", engine.configuration.interval.wholeNanoseconds / 1_000_000)
    json.add("fingerprint", String(report.fingerprint, radix: 16))
    json.add("healthMultiplier", report.healthMultiplier)
    json.add("members") { json in
      json.add("live", report.members.live)
      json.add("suspected", report.members.accused)
      json.add("leaving", report.members.leaving)
      json.add("down", report.members.down)
      json.add("left", report.members.left)
    }
    json.add("stateBytes", report.state.size)
    json.add("packetsIn", report.metrics.packetsIn)
    json.add("packetsOut", report.metrics.packetsOut)
    json.add("bytesIn", report.metrics.packetBytesIn + report.metrics.streamBytesIn)
    json.add("bytesOut", report.metrics.packetBytesOut + report.metrics.streamBytesOut)
    writeMajorities(to: &json)
    writeSetup(of: engine.localSummary(now: now), to: &json)
    let groups = Dictionary(grouping: engine.memberSummaries(now: now).filter(\.isLive)) {
      "\(engine.release(of: $0.id) ?? "") \($0.sealing?.summary ?? "")"
    }
    json.add("setups", each: groups.sorted { $0.key < $1.key }.map(\.value)) { json, members in
      writeSetup(of: members[0], to: &json)
      json.add("count", members.count)
      json.add("members", texts: members.prefix(Self.setupNameLimit).map(\.name))
    }
  }

  /// How many of the members with the same release, mode and keys the status names.
  private static var setupNameLimit: Int { 8 }

  private func writeSetup(of member: Member, to json: inout JSONWriter) {
    json.add("release", engine.release(of: member.id))
    json.add("encryption", member.sealing?.mode.rawValue)
    json.add("keyIDs", texts: member.sealing?.all.map(\.description) ?? [])
  }

  func writeMembers(_ filter: MemberFilter, to json: inout JSONWriter) {
    let members = engine.memberSummaries(now: now)
      .filter { filter.matches($0, inState: state(of: $0), engine) }
    let holdings = Self.holdings(in: rings)
    json.add("node", report.id.name)
    json.add("members", each: members) { json, member in
      let asked = filter.entries(of: member, engine)
      write(member, keyLimit: 4, sizeLimit: 64, asked: asked, holdings: holdings, to: &json)
    }
  }

  private func state(of member: Member) -> String {
    if !member.isLive { return member.hasLeft ? "left" : "down" }
    return peers[member.id]?.isAccused == true ? "suspected" : member.isLeaving ? "leaving" : "live"
  }

  /// Writes a member with the `asked` entries in full, and its first `keyLimit` entries.
  ///
  /// Each other key and value is truncated to `sizeLimit` bytes.
  func write(
    _ member: Member,
    keyLimit: Int,
    sizeLimit: Int,
    asked: [Entry] = [],
    holdings: [MemberID: Holdings]? = nil,
    to json: inout JSONWriter
  ) {
    let peer = peers[member.id]
    let held = (holdings ?? Self.holdings(in: rings))[member.id] ?? Holdings()
    let roundTrip = member.isLive ? peer?.roundTrip : nil
    // Allow for clock skew between hosts.
    let hasAge = Self.earliestStart <= member.generation && member.generation <= date + 60_000
    var (count, entries) = engine.preview(
      of: member.id,
      limit: keyLimit,
      sizeLimit: sizeLimit,
      rings: rings.map(\.scope)
    )
    entries.removeAll { entry in asked.contains { $0.version == entry.version } }
    let keys =
      asked.map { (EntryPreview($0, limit: .max), Int.max) } + entries.map { ($0, sizeLimit) }
    json.add("name", member.name)
    json.add("generation", member.generation)
    json.add("address", member.address.description)
    json.add("zone", member.zone)
    writeSetup(of: member, to: &json)
    json.add("self", member.isSelf)
    json.add("state", state(of: member))
    json.add("role", member.shardState.description)
    json.add("weight", member.weight)
    json.add("ageSeconds", hasAge ? (date - min(date, member.generation)) / 1_000 : nil)
    json.add("version", member.version)
    json.add("roundTripMilliseconds", roundTrip.map { Double($0.wholeNanoseconds) / 1e6 })
    json.add("lagVersions", peer?.versionLag ?? 0)
    json.add("unconfirmedVersions", peer?.unconfirmedVersions ?? 0)
    json.add("suspectedBy", texts: engine.suspectingObservers(of: member.name).map(\.name))
    json.add("flaps", peer?.flaps ?? 0)
    json.add("leads", texts: held.elections.sorted())
    json.add("lockCount", held.lockCount)
    json.add("keyCount", count)
    json.add("keys", each: keys) { $1.0.write(to: &$0, keySizeLimit: $1.1) }
  }
}

extension EntryPreview {
  init(_ entry: Entry, limit: Int) {
    self.init(entry.key, entry.value[...], entry.version, limit: limit)
  }

  func write(to json: inout JSONWriter, keySizeLimit: Int) {
    let (isKeyTruncated, isValueTruncated) = (key.utf8.count > keySizeLimit, value.count < size)
    let text = Self.text(value, isTruncated: isValueTruncated)
    json.add("key", Self.text(key.utf8.prefix(keySizeLimit), isTruncated: isKeyTruncated))
    json.add(isValueTruncated ? "preview" : "value", text)
    json.add("size", size)
    json.add("version", version)
    json.add("truncated", isKeyTruncated || isValueTruncated)
    guard !isValueTruncated, !text.utf8.elementsEqual(value) else { return }
    json.add("hex", value.reduce(into: "") { $0 += $1.hexadecimal })
  }

  /// Decodes the bytes as UTF-8, dropping a final character that truncation has split.
  private static func text(_ bytes: some Collection<UInt8>, isTruncated: Bool) -> String {
    var text = String(decoding: bytes, as: UTF8.self)
    if isTruncated, text.unicodeScalars.last == "\u{fffd}" { text.unicodeScalars.removeLast() }
    return text
  }
}
