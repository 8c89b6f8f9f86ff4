/// The results of joining one address, which may resolve to several endpoints.
package struct JoinAttempt: Sendable {
  let address: String
  package private(set) var joined: [MemberID] = []
  package private(set) var failures: [AddressFailure] = []
  /// Whether any endpoint of the address is this node itself.
  private(set) var hasReachedSelf = false

  package init(address: String) {
    self.address = address
  }

  /// Records the outcome for one endpoint; `isLate` is true if the deadline had already passed.
  package mutating func add(_ outcome: JoinOutcome, of endpoint: Endpoint, isLate: Bool) {
    switch outcome {
    case .joined(let id): joined.append(id)
    case .isSelf: hasReachedSelf = true
    case .failed(.closed) where isLate: recordFailure(endpoint, .deadlinePassed)
    case .failed(let failure): recordFailure(endpoint, .notJoined(failure))
    case .full(let memberLimit):
      recordFailure(endpoint, .notJoined(.busy), memberLimit: memberLimit)
    }
  }

  package mutating func recordFailure(
    _ endpoint: Endpoint?,
    _ reason: AddressFailure.Reason,
    memberLimit: Int? = nil
  ) {
    failures.append(
      AddressFailure(
        address: address,
        endpoint: endpoint,
        reason: reason,
        memberLimit: memberLimit
      )
    )
  }
}

extension [JoinAttempt] {
  /// The names of the joined nodes, without duplicates, in the order of the addresses.
  package var joinedNames: [String] {
    var seen: Set<NameKey> = []
    return flatMap(\.joined).map(\.name).filter { seen.insert(NameKey(name: $0)).inserted }
  }

  /// Whether this node appears to be the first of its cluster.
  ///
  /// That is the case if it found itself at one address and no node answered at the others.
  package var suggestsFirstNode: Bool {
    contains(where: \.hasReachedSelf)
      && allSatisfy { $0.joined.isEmpty && $0.failures.allSatisfy(\.reason.isNoResponse) }
  }
}
