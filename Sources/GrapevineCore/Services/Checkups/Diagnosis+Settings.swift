// Finds the members whose settings differ from the usual ones.
extension Diagnosis {
  var settingFindings: [Finding] {
    let zones: [(name: String, zone: String)] = entries.compactMap { entry in
      entry.report.map { (entry.member.name, $0.zone) }
    }
    // Under `require`, a member without keys wouldn't be listed.
    let admitsPlain = entries.contains { $0.member.sealing.map { $0.mode != .require } == true }
    return differences(.encryption, "the encryption") {
      $0.encryption ?? (admitsPlain ? "off" : nil)
    }
      + differences(.interval, "the interval") { $0.report.map { "\($0.intervalMilliseconds) ms" } }
      + differences(.transport, "the transport") {
        $0.report.map { $0.usesOnlyStreams ? "TCP only" : "UDP and TCP" }
      }
      + Self.zoneProblems(among: zones).map {
        Finding(members: [$0.subject], problem: Problem(.zone, cause: $0.cause))
      }
  }

  private func differences(_ kind: Problem.Kind, _ setting: String, _ value: (Entry) -> String?)
    -> [Finding]
  {
    let values = entries.filter(\.member.isLive).compactMap { entry in
      value(entry).map { (name: entry.member.name, text: $0) }
    }
    guard let usual = values.map(\.text).mostFrequent else { return [] }
    let count = values.count { $0.text == usual }
    let others = count == 1 ? "1 other member" : "\(count) other members"
    return values.filter { $0.text != usual }.map {
      let cause = "\(setting) is \($0.text), but \(usual) on \(others)"
      return Finding(members: [$0.name], problem: Problem(kind, cause: cause))
    }
  }

  /// Returns a problem for each member that lacks a zone, or spells it in an unusual way.
  static func zoneProblems(among members: [(name: String, zone: String)]) -> [Problem] {
    guard members.contains(where: { !$0.zone.isEmpty }) else { return [] }
    let usual = Dictionary(grouping: members.map(\.zone), by: \.plainSpelling)
      .mapValues(\.mostFrequent)
    return members.compactMap { name, zone in
      guard !zone.isEmpty else {
        return Problem(.zone, name, cause: "the member has no zone, but others have one")
      }
      guard case let other?? = usual[zone.plainSpelling], other != zone else { return nil }
      return Problem(.zone, name, cause: "the zone \(zone) counts as another zone than \(other)")
    }
  }
}

extension Diagnosis.Entry {
  /// Returns whether the member's mode and keys let it read the packets of `sender`.
  func accepts(_ sender: Self) -> Bool {
    guard let key = sender.sealing, key.mode != .accept else { return sealing?.mode != .require }
    return sealing?.all.contains(key.primary) == true
  }

  private var sealing: MemberSealing? {
    report.map { MemberSealing(text: $0.sealing) } ?? member.sealing
  }

  /// The member's mode and keys; a member that can't answer may have announced them earlier.
  fileprivate var encryption: String? {
    guard let text = report?.sealing ?? member.sealing?.text else { return nil }
    return MemberSealing(text: text).map { "“\($0.summary)”" } ?? "off"
  }
}

extension String {
  /// The form in which two spellings of a zone are equal.
  var plainSpelling: String { String(lowercased().map { $0 == "_" ? "-" : $0 }) }
}
