import GrapevineCore

/// The order in which the flows with waiting messages try the engine again.
struct FlowTurns: Sendable {
  /// The flows under `callLimit`, none of which needs to try while that limit is reached.
  private var calls: ArraySlice<Caller.Flow> = []
  private var others: ArraySlice<Caller.Flow> = []
  private var present: Set<Caller.Flow> = []

  mutating func add(_ flow: Caller.Flow) {
    guard present.insert(flow).inserted else { return }
    if flow.kind == .call { calls.append(flow) } else { others.append(flow) }
  }

  mutating func next(withCalls: Bool) -> Caller.Flow? {
    let flow = others.popFirst() ?? (withCalls ? calls.popFirst() : nil)
    return flow.flatMap { present.remove($0) }
  }
}
