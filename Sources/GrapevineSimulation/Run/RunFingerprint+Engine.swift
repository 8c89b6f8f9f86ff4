import GrapevineCore

// Hashes an engine's events and metrics into the run's fingerprint.
extension RunFingerprint {
  mutating func absorb(_ event: EngineEvent) {
    if case .member(.keySet(let id, let entry)) = event {
      // Most events are of this kind, and values can be long, so skip the full description.
      absorb(MemberKey(id).rawValue)
      absorb(entry.version)
    } else if case .member(.joined(let id)) = event {
      // This event occurs once per pair of nodes, so keep it cheap too.
      absorb(MemberKey(id).rawValue)
    } else if case .message(.broadcast(let message)) = event {
      absorb(message.payload)
    } else if case .message(.call(let call)) = event {
      absorb(call.id)
      absorb(call.deadline.nanoseconds)
    } else if case .message(.outcome(let id, .success(let answer))) = event {
      absorb(id)
      absorb(answer.payload)
    } else {
      absorb(Array(String(describing: event).utf8))
    }
  }

  mutating func absorb(_ counters: GossipMetrics) {
    absorb(Array(String(describing: counters).utf8))
  }
}
