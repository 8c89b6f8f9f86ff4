/// Encodes and decodes the values of a typed key or topic.
package struct Codec<Value: Sendable>: Sendable {
  private let encoding: @Sendable (Value) throws -> [UInt8]
  let decode: @Sendable ([UInt8]) throws -> Value

  package init(
    encode: @escaping @Sendable (Value) throws -> [UInt8],
    decode: @escaping @Sendable ([UInt8]) throws -> Value
  ) {
    encoding = encode
    self.decode = decode
  }

  /// Encodes a value of the key or topic `name`.
  func encode(_ value: Value, for name: String) throws(NodeError) -> [UInt8] {
    do {
      return try encoding(value)
    } catch {
      let reason = "its \(Value.self) can't be encoded: \(error)"
      throw NodeError(.invalidValue, value: name, reason: reason, cause: error)
    }
  }
}

extension Codec where Value: ClusterValue {
  package init() {
    self.init(encode: { try $0.clusterBytes }, decode: { try Value(clusterBytes: $0) })
  }
}

extension Codec where Value == Void {
  /// A codec that encodes to no bytes and ignores any bytes when decoding.
  package static var empty: Codec { Codec(encode: { _ in [] }, decode: { _ in }) }
}
