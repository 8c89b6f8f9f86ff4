/// A property that a run must have, and that a ``Violation`` names.
package protocol Guarantee {
  /// The name shown in a failure.
  static var name: String { get }
  /// The guarantee, as a sentence.
  static var guarantee: String { get }
}
