import GrapevineCore

// What comes out of an engine besides packets and streams.
extension RunFingerprint {
  mutating func absorb(_ event: EngineEvent) {
    if case .member(.keySet(let id, let entry)) = event {
      // Most events are of this kind, and values can be long.
      absorb(MemberKey(id).rawValue)
      absorb(entry.version)
    } else if case .member(.joined(let id)) = event {
      // There is one for each pair of nodes.
      absorb(MemberKey(id).rawValue)
    } else if case .message(.broadcast(let message)) = event {
      absorb(message.payload)
    } else {
      absorb(Array(String(describing: event).utf8))
    }
  }

  mutating func absorb(_ counters: GossipMetrics) {
    absorb(Array(String(describing: counters).utf8))
  }
}
