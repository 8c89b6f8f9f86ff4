#if Tracing
  import Grapevine
  import Tracing

  /// The fields in which a tracer passes on its context, such as `traceparent`.
  struct ContextFields: Sendable {
    struct Accessor: Injector, Extractor {
      func inject(_ value: String, forKey key: String, into fields: inout ContextFields) {
        if !(key + value).utf8.contains(0) { fields.values[key] = value }
      }

      func extract(key: String, from fields: ContextFields) -> String? { fields.values[key] }
    }

    private var values: [String: String] = [:]

    init(_ bytes: [UInt8] = []) {
      var texts = bytes.split(separator: 0, omittingEmptySubsequences: false)
        .map { String(decoding: $0, as: UTF8.self) }.makeIterator()
      while let name = texts.next(), let value = texts.next() { values[name] = value }
    }

    /// The fields that fit, smallest first, so that large baggage doesn't displace the trace's ID.
    var bytes: [UInt8] {
      let fields = values.map { Array("\($0)\0\($1)\0".utf8) }.sorted { $0.count < $1.count }
      return fields.reduce(into: []) { bytes, field in
        if bytes.count + field.count <= CallMessage.contextSizeLimit { bytes += field }
      }
    }
  }
#endif
