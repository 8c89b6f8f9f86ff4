/// Turns the members' reports into one finding for each cause.
package struct Diagnosis: Sendable {
  /// A member, and its answer to the checkup.
  package struct Entry: Sendable {
    package let member: Member
    package let report: MemberReport?
    /// Whether the asking node has seen the member's process end.
    let hasExited: Bool
  }

  package struct Finding: Sendable {
    /// The members to mend; a host that has no member is named by its address.
    package var members: [String]
    package var problem: Problem
    /// The members that have reported a problem of others.
    package var witnesses: [String] = []
  }

  /// The members that were asked, and those that are down; this node comes first.
  package let entries: [Entry]
  package private(set) var findings: [Finding] = []

  /// The problems that a checkup tests itself, so that the members' suspicions aren't needed.
  static var tested: [Problem.Kind] { [.tcp, .udp, .mtu, .loss, .zone] }
  /// The problems whose subject is the member or host at fault.
  private static var ofOthers: [Problem.Kind] {
    [.address, .dial, .behind, .limit, .name, .refused, .label, .decoding, .down, .restarts]
  }

  /// Problems that cause each other; a member's earliest stage explains its later ones.
  private static var stages: [[Problem.Kind]] {
    [
      [.refused, .label, .address, .transport, .socket, .name, .stalls, .tasks],
      [.dial], [.tcp, .udp, .mtu, .loss], [.unreachable], [.down, .silent], [.behind],
    ]
  }

  init(_ entries: [Entry], hasSeeds: Bool) {
    self.entries = entries
    findings = settingFindings + pathFindings + absences
    let hasOddKeys = findings.contains { $0.problem.kind == .encryption }
    findings += reportedFindings(hasOddKeys: hasOddKeys)
    removeSymptoms()
    if entries.allSatisfy({ $0.member.isSelf || $0.report == nil }) {
      blameIsolation(hasSeeds: hasSeeds)
    }
    mergeEqualFindings()
    blameOddVoters()
  }

  /// Keeps the most common complaint about each ring's voters, and names the member in it.
  private mutating func blameOddVoters() {
    let complaints = findings.filter { $0.problem.kind == .voters }
    findings.removeAll { $0.problem.kind == .voters }
    var rings: Set<String> = []
    for var finding in complaints.sorted(by: { $0.members.count > $1.members.count })
    where rings.insert(finding.problem.subject).inserted {
      let words = finding.problem.cause.split(separator: " ")
      if let odd = entries.first(where: { words.contains("\($0.member.id)") }) {
        (finding.members, finding.witnesses) = ([odd.member.name], finding.members)
      }
      findings.append(finding)
    }
  }

  /// Names the asking node if it has trouble with all others that may still run, or has lost them.
  private mutating func blameIsolation(hasSeeds: Bool) {
    guard let own = entries.first?.member, own.isSelf else { return }
    let kinds: [Problem.Kind] = [.label, .refused, .down, .silent]
    let exited = exitedNames
    func isSymptom(_ finding: Finding) -> Bool {
      kinds.contains(finding.problem.kind) && exited.isDisjoint(with: finding.members)
        && !finding.problem.cause.hasPrefix(Problem.otherHostCause)
    }
    let others = findings.filter(isSymptom)
    let names = Set(others.flatMap(\.members)).sorted()
    guard names.count > 1 || hasSeeds && entries.count == 1 && names.isEmpty else { return }
    findings.removeAll(where: isSymptom)
    guard !findings.contains(where: { [.alone, .encryption].contains($0.problem.kind) }) else {
      return
    }
    let kind = kinds.first { kind in others.contains { $0.problem.kind == kind } }
    let (cause, part) =
      switch kind {
      case .label?: ("refuses all \(names.count) hosts that it hears", "label")
      case .refused?: ("refuses all \(names.count) hosts that it hears", "encryption keys")
      case nil: ("is alone, and reaches none of its seeds", "network")
      default: ("reaches none of the \(names.count + exited.count) other members", "network")
      }
    let cure = "check its \(part), and run the doctor on another host"
    let problem = Problem(.alone, cause: "this node \(cause)", cure: cure)
    findings.append(Finding(members: [own.name], problem: problem))
  }

  private var exitedNames: Set<String> { Set(entries.filter(\.hasExited).map(\.member.name)) }

  private var absences: [Finding] {
    entries.filter { $0.report == nil }.map { entry in
      let problem =
        if entry.member.isDown {
          Problem(.down, cause: "the member is down")
        } else {
          Problem(.silent, cause: "the member counts as live, but didn't answer")
        }
      return Finding(members: [entry.member.name], problem: problem)
    }
  }

  private func reportedFindings(hasOddKeys: Bool) -> [Finding] {
    let hosts = Dictionary(grouping: entries, by: \.member.address.address)
    let addresses = Dictionary(grouping: entries, by: \.member.address.description)
    let listed = Set(entries.map(\.member.name))
    return entries.flatMap { entry in
      (entry.report?.problems ?? []).compactMap { problem in
        guard Self.ofOthers.contains(problem.kind) else {
          return Finding(members: [entry.member.name], problem: problem)
        }
        // A member that is still listed has a finding of its own.
        if problem.kind == .down, listed.contains(problem.subject) { return nil }
        let suspects = addresses[problem.subject] ?? hosts[problem.subject] ?? []
        // Members with different keys refuse each other, and the comparison has named the odd one.
        if problem.kind == .refused, hasOddKeys, suspects.contains(where: \.member.isLive) {
          return nil
        }
        // A member that has answered isn't refused now, but its problem may not have lapsed yet.
        let names = suspects.filter {
          $0.report == nil || [.dial, .restarts].contains(problem.kind)
        }
        let name = names.count == 1 ? names[0].member.name : problem.subject
        let isOther =
          names.isEmpty && !suspects.isEmpty && problem.subject != suspects[0].member.name
        let neighbor = isOther ? suspects[0].member.name : nil
        let note = neighbor.map { " (a process beside \($0), or \($0) before a recent cure)" } ?? ""
        var general = Problem(problem.kind, cause: problem.cause + note, cure: problem.cure)
        general.duration = problem.duration
        return Finding(members: [name], problem: general, witnesses: [entry.member.name])
      }
    }
  }

  private mutating func removeSymptoms() {
    let (stages, exited) = (Self.stages, exitedNames)
    func stage(_ finding: Finding) -> Int? {
      // Silence can have other causes, but the end of a process is a cause itself.
      if finding.problem.kind == .down, exited.isSuperset(of: finding.members) { return 0 }
      return stages.firstIndex { $0.contains(finding.problem.kind) }
    }
    func earliestStages(of causes: [Finding]) -> [String: Int] {
      let pairs = causes.flatMap { cause -> [(String, Int)] in
        // Different keys explain only a member that can't be reached at all.
        guard let stage = cause.problem.kind == .encryption ? 2 : stage(cause) else { return [] }
        return cause.members.map { ($0, stage) }
      }
      return Dictionary(pairs, uniquingKeysWith: min)
    }
    let ofAll = earliestStages(of: findings)
    let withoutStalls = earliestStages(
      of: findings.filter { ![.stalls, .tasks].contains($0.problem.kind) }
    )
    findings.removeAll { finding in
      guard let stage = stage(finding) else { return false }
      // A stall can lose packets, but not only those of one protocol or size.
      let earliest = [.tcp, .udp, .mtu].contains(finding.problem.kind) ? withoutStalls : ofAll
      let parties = finding.members + finding.witnesses
      // A fault of a whole region has other causes than one of its members.
      let isLocal = parties.count <= 2 || finding.problem.kind == .unreachable && parties.count == 3
      return isLocal && parties.contains { earliest[$0] ?? .max < stage }
    }
  }

  private mutating func mergeEqualFindings() {
    var (merged, indices): ([Finding], [[String]: Int]) = ([], [:])
    for finding in findings {
      let problem = finding.problem
      let key =
        [problem.kind.rawValue, problem.subject]
        + (problem.kind == .address ? finding.members : [problem.cause])
      guard let index = indices[key] else {
        indices[key] = merged.count
        merged.append(finding)
        continue
      }
      merged[index].members += finding.members
      merged[index].witnesses += finding.witnesses
      merged[index].problem.duration = max(merged[index].problem.duration, problem.duration)
    }
    findings = merged.map {
      Finding(
        members: Set($0.members).sorted(),
        problem: $0.problem,
        witnesses: Set($0.witnesses).sorted()
      )
    }
  }
}
