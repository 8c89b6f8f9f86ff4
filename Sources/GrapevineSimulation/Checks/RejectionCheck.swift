/// Checks that a rejected update changes nothing.
///
/// ``Simulation/update(_:_:)`` runs it.
package enum RejectionCheck: Guarantee {
  package static var name: String { "rejections" }
  package static var guarantee: String { "a rejected update leaves the node's own keys unchanged" }
}
