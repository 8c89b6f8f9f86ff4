/// Decides which member of a lagging zone gets the repairs for all of that zone.
///
/// Suppose that most members of another zone lag behind a broadcast. They probably share a link,
/// which a repair for each of them would fill. So the zone's *lead* forwards its repairs in the
/// zone. The others get repairs only for the bytes that the lead has acknowledged.
struct ZoneLeads: Sendable {
  private var chosenUntil: Instant = .zero
  private var hasLeads: Bool = false

  /// How long a lead keeps its role; a lead with a thin link of its own slows its zone meanwhile.
  private static var term: TimeAmount { .seconds(1) }

  mutating func update(_ recipients: inout [Recipient], _ node: borrowing LocalNode) {
    let now = node.clock
    guard node.usesZones, hasLeads || recipients.contains(where: { $0.lag.isLagging(at: now) })
    else { return }
    let keepsLeads = now < chosenUntil
    if !keepsLeads { chosenUntil = now.advanced(by: Self.term) }
    var leads = [MemberKey?](repeating: nil, count: recipients.count)
    let window = UInt64(node.configuration.messages.window)
    for zone in node.farZones {
      let lagging = recipients.indices.filter {
        recipients[$0].lag.isLagging(at: now) && recipients[$0].offset != nil
          && zone.contains(recipients[$0].key)
      }
      guard lagging.count > 1, 2 * lagging.count > zone.count(in: node.members) else { continue }
      let previous = lagging.first { recipients[$0].isLead }
      let lead =
        (keepsLeads ? previous : nil) ?? Self.choose(from: lagging, in: recipients, window, now)
      if let previous { recipients[lead].lastRepair = recipients[previous].lastRepair }
      for index in lagging where recipients[index].position <= recipients[lead].position + window {
        leads[index] = recipients[lead].key
      }
    }
    for index in recipients.indices { recipients[index].lag.lead = leads[index] }
    hasLeads = leads.contains { $0 != nil }
  }

  /// Returns the member that answers fastest, among those that are as far as most others.
  private static func choose(
    from zone: [Int],
    in recipients: [Recipient],
    _ window: UInt64,
    _ now: Instant
  ) -> Int {
    let median = zone.map { recipients[$0].position }.sorted()[zone.count / 2]
    let range = median - min(median, window / 4)...median + window / 4
    return zone.filter { range.contains(recipients[$0].position) }
      .min { recipients[$0].answerTime(at: now) < recipients[$1].answerTime(at: now) } ?? zone[0]
  }
}
