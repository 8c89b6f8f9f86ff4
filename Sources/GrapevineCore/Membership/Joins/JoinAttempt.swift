/// One attempt to join an address, which may resolve to several endpoints.
struct JoinAttempt: Sendable {
  /// The address as given.
  let text: String
  private(set) var joined: [MemberID] = []
  private(set) var failures: [AddressFailure] = []
  /// Whether any endpoint of the address is this node itself.
  private(set) var hasReachedSelf: Bool = false
  /// The host name whose look-up is running.
  private var awaitedName: PeerAddress?
  private(set) var dials: [Dial] = []

  init(_ text: String) { self.text = text }

  var isRunning: Bool { awaitedName != nil || !dials.isEmpty }

  mutating func begin(defaultPort: UInt16, _ steps: inout JoinSteps, _ node: inout LocalNode) {
    switch PeerAddress(text, defaultPort: defaultPort) {
    case nil: fail(nil, .malformed(rule: PeerAddress.rule))
    case .endpoint(let endpoint)?: dials = [steps.dial(endpoint, &node)]
    case .host(let host, let port)?: awaitedName = steps.lookUp(host, port: port, &node)
    }
  }

  /// Dials the endpoints of a name that the attempt waits for; returns the failure, if any.
  mutating func handle(
    _ answer: LookUpAnswer,
    for name: PeerAddress,
    _ steps: inout JoinSteps,
    _ node: inout LocalNode
  ) -> AddressFailure? {
    guard awaitedName == name else { return nil }
    awaitedName = nil
    switch answer {
    case .found(let endpoints): dials = endpoints.map { steps.dial($0, &node) }
    case .failed(let reason): return fail(nil, .unresolved(reason))
    }
    return nil
  }

  /// Records the outcome if the dial is one of this attempt's; returns the failure, if any.
  mutating func handle(_ outcome: JoinOutcome, of dial: Dial) -> AddressFailure? {
    guard let index = dials.firstIndex(of: dial) else { return nil }
    dials.remove(at: index)
    if case .joined(let id) = outcome { joined.append(id) }
    if outcome == .isSelf { hasReachedSelf = true }
    guard let failure = outcome.failure(of: text, at: dial.endpoint) else { return nil }
    failures.append(failure)
    return failure
  }

  /// Fails whatever is still running, because the time is up.
  mutating func interrupt(_ steps: inout JoinSteps) {
    if awaitedName.take() != nil { fail(nil, .deadlinePassed) }
    for dial in exchange(&dials, with: []) {
      fail(dial.endpoint, .deadlinePassed)
      steps.queue.append(.cancel(dial.ticket))
    }
  }

  @discardableResult
  private mutating func fail(_ endpoint: Endpoint?, _ reason: AddressFailure.Reason)
    -> AddressFailure?
  {
    failures.append(AddressFailure(address: text, endpoint: endpoint, reason: reason))
    return failures.last
  }
}

extension [JoinAttempt] {
  /// The names of the joined nodes, without duplicates, in the order of the addresses.
  var joinedNames: [String] {
    var seen: Set<NameKey> = []
    return flatMap(\.joined).map(\.name).filter { seen.insert(NameKey(name: $0)).inserted }
  }
}

extension JoinOutcome {
  /// Returns the outcome as a failure of `address`; nil if it is none.
  func failure(of address: String, at endpoint: Endpoint) -> AddressFailure? {
    switch self {
    case .joined, .isSelf: nil
    case .failed(let failure):
      AddressFailure(address: address, endpoint: endpoint, reason: .notJoined(failure))
    case .full(let limit):
      AddressFailure(
        address: address,
        endpoint: endpoint,
        reason: .notJoined(.busy),
        memberLimit: limit
      )
    }
  }
}
