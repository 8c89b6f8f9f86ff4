// The entry points for checkups of the whole cluster, and for the members' software versions.
extension Engine {
  /// Starts to ask all members for their reports, and returns the number of that checkup.
  package mutating func beginCheckup(now: Instant) -> SequenceNumber {
    tick(now)
    return queries.checkups.begin(&node)
  }

  package func isRunning(checkup number: SequenceNumber) -> Bool {
    queries.checkups.runningNumber == number
  }

  package var lastCheckup: SequenceNumber? { queries.checkups.lastComplete?.number }

  /// Returns the result of the last complete checkup.
  ///
  /// - Complexity: O(members × log members), so call it on a copy of the engine.
  package func diagnosis(now: Instant) -> Diagnosis? {
    guard let checkup = queries.checkups.lastComplete else { return nil }
    let members = memberSummaries(now: now)
    return Diagnosis(
      (members.filter(\.isSelf) + members.filter { !$0.isSelf }).compactMap { member in
        let (key, answer) = (MemberKey(member.id), checkup.answers[MemberKey(member.id)])
        guard let slot = node.members.slot(of: key), !node.isVisitor(slot), !member.hasLeft,
          member.isDown || answer != nil, !member.isLeaving || answer?.report != nil
        else { return nil }
        return Diagnosis.Entry(
          member: member,
          report: member.isDown ? nil : answer?.report,
          hasExited: node.members[slot].hasExited
        )
      },
      hasSeeds: !heartbeats.seeds.isEmpty
    )
  }

  /// Whether the node is preparing its report; mutating, so that the caller copies no engine.
  package var wantsProblems: Bool { mutating get { queries.checkups.reporter.test != nil } }

  package mutating func supply(_ problems: [Problem]) {
    queries.checkups.reporter.problems = problems
    queries.checkups.reporter.missingNames = missingNames
  }

  /// The ``missingNames`` of this node and of those that answered the last checkup.
  package var reportedMissingNames: [String] {
    let reports = queries.checkups.lastComplete?.answers.compactMap(\.value.report) ?? []
    let names = Set(missingNames + reports.flatMap(\.missingNames))
    return names.filter { node.members.key(named: $0) == nil }.sorted()
  }

  /// Asks the members whose software version is unknown; returns whether answers are likely soon.
  package mutating func askForReleases(now: Instant) -> Bool {
    tick(now)
    return node.phase == .active && queries.checkups.releases.ask(&node)
  }

  package func release(of member: MemberID) -> String? {
    member == node.id ? Release.version : queries.checkups.releases[MemberKey(member)]
  }
}
