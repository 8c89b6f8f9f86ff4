/// A field of a hello, which says that meeting its sender doesn't mean meeting the cluster.
package enum Isolation: UInt8, Sendable {
  case searching = 1
  /// The sender has tried its seeds, and would form a cluster with others that say the same.
  case unopposed = 2
  /// A seed refuses the sender, or the sender has stopped in a minority.
  case blocked = 3
  /// The sender has just started, and is about to get its cluster's state from its seeds.
  case starting = 4
}
