import GrapevineCore

/// A type that keys and messages can carry.
///
/// Strings, numbers, Booleans and `[UInt8]` conform. Numbers are written as text, so that the
/// status page shows them. An enum with a raw value only has to declare the conformance:
///
/// ```swift
/// enum Role: String, ClusterValue { case web, database }
/// ```
///
/// With `import GrapevineFoundation`, any `Codable` type works without this conformance and is
/// encoded as JSON.
public protocol ClusterValue: Sendable {
  /// Decodes a value; the bytes come from another process, and can be anything.
  init(clusterBytes: [UInt8]) throws

  /// The encoded value.
  var clusterBytes: [UInt8] { get throws }
}

extension ClusterValue where Self: LosslessStringConvertible {
  /// Reads the value from its description.
  public init(clusterBytes: [UInt8]) throws {
    guard let value = String(validating: clusterBytes, as: UTF8.self).flatMap(Self.init) else {
      throw NodeError(notA: Self.self, clusterBytes)
    }
    self = value
  }

  /// The UTF-8 of the value's description.
  public var clusterBytes: [UInt8] { Array(description.utf8) }
}

extension ClusterValue where Self: RawRepresentable, RawValue: ClusterValue {
  /// Reads the value from its raw value.
  public init(clusterBytes: [UInt8]) throws {
    guard let value = Self(rawValue: try RawValue(clusterBytes: clusterBytes)) else {
      throw NodeError(notA: Self.self, clusterBytes)
    }
    self = value
  }

  /// The encoded raw value.
  public var clusterBytes: [UInt8] {
    get throws { try rawValue.clusterBytes }
  }
}

extension [UInt8]: ClusterValue {
  /// Uses the bytes unchanged.
  public init(clusterBytes: [UInt8]) { self = clusterBytes }

  /// The bytes themselves.
  public var clusterBytes: [UInt8] { self }
}

extension String: ClusterValue {}
extension Bool: ClusterValue {}
extension Double: ClusterValue {}
extension Float: ClusterValue {}
extension Int: ClusterValue {}
extension Int8: ClusterValue {}
extension Int16: ClusterValue {}
extension Int32: ClusterValue {}
extension Int64: ClusterValue {}
extension UInt: ClusterValue {}
extension UInt8: ClusterValue {}
extension UInt16: ClusterValue {}
extension UInt32: ClusterValue {}
extension UInt64: ClusterValue {}

extension NodeError {
  fileprivate init(notA type: Any.Type, _ bytes: [UInt8]) {
    let text = String(decoding: bytes.prefix(64), as: UTF8.self) + (bytes.count > 64 ? "…" : "")
    self.init(.invalidValue, value: text, reason: "it is not a valid \(type)")
  }
}
