/// The reason that bytes from a peer are invalid; each case maps to a drop reason in the metrics.
package enum MalformedDatagram: Error, Hashable, Sendable {
  case tooShort
  case wrongMagic
  case wrongVersion
  case sealed
  case wrongLabel
  case unknownKind
  case malformed
  case notUTF8

  package var reason: GossipMetrics.DropReason {
    switch self {
    case .tooShort: .tooShort
    case .wrongMagic: .wrongMagic
    case .wrongVersion: .wrongVersion
    case .sealed: .sealed
    case .wrongLabel: .wrongLabel
    case .unknownKind: .unknownKind
    case .malformed: .malformed
    case .notUTF8: .notUTF8
    }
  }
}
