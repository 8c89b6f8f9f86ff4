import GrapevineCore

/// The line and the headers of a GET or HEAD request.
struct HTTPRequest {
  private(set) var wantsBody = true
  /// Without percent escapes, as the query's names and values are.
  let path: String
  private(set) var query: [String: String] = [:]
  /// By their names in lower case; repeated ones are joined by commas.
  private(set) var headers: [String: String] = [:]

  var isProbe: Bool { path == "/live" || path == "/ready" }

  /// Says whether a connection's first byte is that of an HTTP method; no gossip begins so.
  static func begins(with byte: UInt8) -> Bool { "CDGHOP".utf8.contains(byte) }

  /// Where the empty line after the headers ends, if that is from `start` on.
  static func end(in bytes: [UInt8], from start: Int) -> Int? {
    bytes.indices.dropFirst(max(2, start)).first { index in
      bytes[index] == 10 && bytes[index - (bytes[index - 1] == 13 ? 2 : 1)] == 10
    }
  }

  init(_ head: ArraySlice<UInt8>) throws(HTTPResponse) {
    let lines = head.split { $0 == 10 || $0 == 13 }
    let words = lines.first?.split(separator: UInt8(ascii: " ")) ?? []
    guard words.count == 3, words[1].starts(with: "/".utf8), words[2].starts(with: "HTTP/1.".utf8)
    else { throw .error(.badRequest, "a request must begin like “GET /status HTTP/1.1”") }
    let isGet = words[0].elementsEqual("GET".utf8)
    guard isGet || words[0].elementsEqual("HEAD".utf8) else {
      throw .error(.methodNotAllowed, "the status page can only be read: use GET or HEAD")
    }
    try self.init(target: words[1])
    wantsBody = isGet
    for line in lines.dropFirst() {
      let (name, value) = line.cut(at: ":")
      let key = String(decoding: name, as: UTF8.self).lowercased()
      headers[key]?.append(",")
      headers[key, default: ""] += String(decoding: value, as: UTF8.self).trimmed
    }
  }

  /// Creates a GET request without headers from a path and its query.
  init(target: ArraySlice<UInt8>) throws(HTTPResponse) {
    let (path, parameters) = target.cut(at: "?")
    self.path = try path.unescaped()
    let spaced = parameters.map { $0 == UInt8(ascii: "+") ? UInt8(ascii: " ") : $0 }
    for parameter in spaced.split(separator: UInt8(ascii: "&")) {
      let (name, value) = parameter.cut(at: "=")
      query[try name.unescaped()] = try value.unescaped()
    }
  }
}

extension ArraySlice<UInt8> {
  /// What is before the first `separator`, and what is after it.
  fileprivate func cut(at separator: Unicode.Scalar) -> (ArraySlice, ArraySlice) {
    let before = prefix { $0 != UInt8(ascii: separator) }
    return (before, dropFirst(before.count + 1))
  }

  fileprivate func unescaped() throws(HTTPResponse) -> String {
    var (rest, bytes) = (self, [UInt8]())
    while let byte = rest.popFirst() {
      guard byte == UInt8(ascii: "%") else {
        bytes.append(byte)
        continue
      }
      let digits = rest.prefix(2).compactMap { Character(Unicode.Scalar($0)).hexDigitValue }
      guard digits.count == 2 else {
        throw .error(.badRequest, "two hexadecimal digits must follow “%”: write %25 for itself")
      }
      bytes.append(UInt8(16 * digits[0] + digits[1]))
      rest.removeFirst(2)
    }
    return String(decoding: bytes, as: UTF8.self)
  }
}
