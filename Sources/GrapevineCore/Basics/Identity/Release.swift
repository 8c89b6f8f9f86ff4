/// The version of this library.
package enum Release {
  /// It must match the first heading of CHANGELOG.md.
  package static let version: String = "0.8.0-dev"
}
