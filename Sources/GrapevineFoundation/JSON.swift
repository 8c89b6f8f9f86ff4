public import FoundationEssentials
public import Grapevine

extension ClusterKey where Value: Codable {
  /// Creates a key whose values are JSON, unless their type is a `ClusterValue`.
  @_disfavoredOverload
  public init(_ name: String) { self.init(name, codec: .preferred) }
}

extension ClusterTopic where Value: Codable {
  /// Creates a topic whose messages are JSON, unless their type is a `ClusterValue`.
  @_disfavoredOverload
  public init(_ name: String) { self.init(name, codec: .preferred) }
}

extension ClusterQuestion where Request: Codable, Answer: Codable {
  /// Creates a question whose requests and answers are JSON, unless their type is a `ClusterValue`.
  @_disfavoredOverload
  public init(_ name: String) { self.init(name, request: .preferred, answer: .preferred) }
}

extension ClusterQuestion where Request == Void, Answer: Codable {
  /// Creates a question whose request is `()`.
  ///
  /// Its answers are JSON, unless their type is a `ClusterValue`.
  @_disfavoredOverload
  public init(_ name: String) { self.init(name, request: .empty, answer: .preferred) }
}

extension ClusterQuestion {
  /// Creates a question whose requests are JSON, and whose answer is `()`.
  @_disfavoredOverload
  public init(_ name: String) where Request: Codable, Answer == Void {
    self.init(name, request: .preferred, answer: .empty)
  }

  /// Creates a question whose answers are JSON.
  @_disfavoredOverload
  public init(_ name: String) where Request: ClusterValue, Answer: Codable {
    self.init(name, request: Codec(), answer: .preferred)
  }

  /// Creates a question whose requests are JSON.
  @_disfavoredOverload
  public init(_ name: String) where Request: Codable, Answer: ClusterValue {
    self.init(name, request: .preferred, answer: Codec())
  }

  // Without the next two, a type with both conformances would make the call ambiguous.

  /// Creates a question whose answers are JSON.
  @_disfavoredOverload
  public init(_ name: String) where Request: ClusterValue & Codable, Answer: Codable {
    self.init(name, request: Codec(), answer: .preferred)
  }

  /// Creates a question whose requests are JSON.
  @_disfavoredOverload
  public init(_ name: String) where Request: Codable, Answer: ClusterValue & Codable {
    self.init(name, request: .preferred, answer: Codec())
  }
}

extension Data: ClusterValue {
  /// Creates data from the raw bytes.
  public init(clusterBytes: [UInt8]) { self.init(clusterBytes) }

  /// The raw bytes.
  public var clusterBytes: [UInt8] { Array(self) }
}

extension Codec where Value: Codable {
  /// The type's `ClusterValue` codec if it has one, and otherwise JSON.
  ///
  /// Preferring `ClusterValue` ensures that a value's encoding doesn't depend on which modules a
  /// file imports.
  fileprivate static var preferred: Codec {
    (Value.self as? any ClusterValue.Type).flatMap { $0.ownCodec as? Codec } ?? json
  }

  private static var json: Codec {
    Codec { value in
      let encoder = JSONEncoder()
      // Sort the keys so that equal values encode to equal bytes. Setting an unchanged value then
      // replicates nothing.
      encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
      return Array(try encoder.encode(value))
    } decode: { bytes in
      try JSONDecoder().decode(Value.self, from: Data(bytes))
    }
  }
}

extension ClusterValue {
  fileprivate static var ownCodec: Any { Codec<Self>() }
}
