/// The members' software versions, which a node asks for only when somebody wants to see them.
struct Releases: Sendable {
  private struct Entry: Sendable {
    var release: String?
    var requestCount: Int = 0
    var askedAt: Instant = .zero
  }

  private var entries: [MemberKey: Entry] = [:]

  /// How often a member that doesn't answer is asked.
  private static var requestLimit: Int { 3 }
  private static var batchLimit: Int { 256 }
  private static var timeout: TimeAmount { .milliseconds(400) }

  subscript(key: MemberKey) -> String? {
    get { entries[key]?.release }
    set { entries[key] = newValue.map { Entry(release: $0) } }
  }

  /// Asks the members whose version is unknown, and returns whether answers are likely soon.
  mutating func ask(_ node: inout LocalNode) -> Bool {
    var (count, isWaiting) = (0, false)
    for key in node.livePeers where self[key] == nil && count < Self.batchLimit {
      guard let slot = node.members.slot(of: key) else { continue }
      var entry = entries[key] ?? Entry()
      if entry.requestCount == 0 || node.clock.since(entry.askedAt) >= Self.timeout,
        entry.requestCount < Self.requestLimit
      {
        let (request, sequence) = (Inquiry.Request.echo(Echo()), node.nextSequence())
        node.send(request, sequence, to: node.members.endpoint(inSlot: slot))
        entry = Entry(requestCount: entry.requestCount + 1, askedAt: node.clock)
        (entries[key], count) = (entry, count + 1)
      }
      isWaiting = isWaiting || entry.requestCount == 1
    }
    return isWaiting
  }
}
