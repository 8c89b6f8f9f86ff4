import GrapevineCore

/// Parses the request line and headers of an HTTP GET or HEAD request.
struct HTTPRequest {
  private(set) var wantsBody = true
  /// The percent-decoded path; query names and values are decoded too.
  let path: String
  private var query: [(name: String, value: String)] = []
  /// The headers by lowercase name; repeated headers are joined with commas.
  private(set) var headers: [String: String] = [:]
  /// The requested host; nil if an HTTP/1.0 client sent none.
  private(set) var host: String?

  /// The path without a trailing slash.
  var route: String { path.count > 1 && path.hasSuffix("/") ? String(path.dropLast()) : path }
  var isProbe: Bool { route == "/live" || route == "/ready" }

  /// Returns whether a connection starts with an empty line or an HTTP method.
  ///
  /// Gossip connections never start that way.
  static func looksLikeHTTP(_ bytes: Span<UInt8>) -> Bool {
    func isCapital(_ index: Int) -> Bool { index < bytes.count && 0x41...0x5A ~= bytes[index] }
    // Tunnels and sealed streams also start with a capital letter. For those two letters, check the
    // second byte: gossip has a small version number there.
    let isAmbiguous = bytes[0] == TunnelFormat.magic || bytes[0] == SealHead.magic
    return isLineEnd(bytes[0]) || isCapital(isAmbiguous ? 1 : 0)
  }

  /// Returns the index of the newline that ends the headers, searching from `start`; nil if none.
  static func endOfHeaders(in bytes: [UInt8], from start: Int) -> Int? {
    // A few empty lines before the request are ignored (RFC 9112, 2.2).
    let first = bytes.prefix(8).prefix(while: isLineEnd).count
    return bytes.indices.dropFirst(max(first + 2, start)).first { index in
      bytes[index] == 10 && bytes[index - (bytes[index - 1] == 13 ? 2 : 1)] == 10
    }
  }

  private static func isLineEnd(_ byte: UInt8) -> Bool { byte == 10 || byte == 13 }

  init(_ head: ArraySlice<UInt8>) throws(HTTPResponse) {
    let lines = head.split(whereSeparator: Self.isLineEnd)
    let words = lines.first?.split(separator: UInt8(ascii: " ")) ?? []
    let malformed = HTTPResponse.error(
      .badRequest,
      "a request must begin like “GET /status HTTP/1.1”"
    )
    guard words.count == 3, words[2].starts(with: "HTTP/1.".utf8) else { throw malformed }
    let isGet = words[0].elementsEqual("GET".utf8)
    guard isGet || words[0].elementsEqual("HEAD".utf8) else {
      throw .error(.methodNotAllowed, "the status page can only be read: use GET or HEAD")
    }
    guard let (authority, target) = Self.parts(ofTarget: words[1]) else { throw malformed }
    try self.init(target: target)
    wantsBody = isGet
    for line in lines.dropFirst() { try addHeader(line) }
    guard headers["host"] != nil || words[2].elementsEqual("HTTP/1.0".utf8) else {
      throw .error(.badRequest, "a request of HTTP/1.1 must have a Host header")
    }
    host = authority ?? headers["host"]
  }

  /// Splits a request target (RFC 9112, 3.2) into authority and path.
  ///
  /// Returns nil if the target is neither a path nor an HTTP URL.
  private static func parts(ofTarget target: ArraySlice<UInt8>) -> (String?, ArraySlice<UInt8>)? {
    if target.starts(with: "/".utf8) { return (nil, target) }
    let scheme = "http://"
    guard String(decoding: target.prefix(scheme.count), as: UTF8.self).lowercased() == scheme else {
      return nil
    }
    let authority = target.dropFirst(scheme.count).prefix { !"/?".utf8.contains($0) }
    let rest = target[authority.endIndex...]
    let path = rest.starts(with: "/".utf8) ? rest : ArraySlice("/".utf8) + rest
    return (String(decoding: authority, as: UTF8.self), path)
  }

  private mutating func addHeader(_ line: ArraySlice<UInt8>) throws(HTTPResponse) {
    let (name, value) = line.cut(at: ":")
    guard 1..<line.count ~= name.count, name.allSatisfy({ 0x21...0x7E ~= $0 }) else {
      throw .error(.badRequest, "a header must be like “Name: value”, with no space in its name")
    }
    let key = String(decoding: name, as: UTF8.self).lowercased()
    guard key != "host" || headers[key] == nil else {
      throw .error(.badRequest, "a request can have only one Host header")
    }
    headers[key]?.append(",")
    headers[key, default: ""] += String(decoding: value, as: UTF8.self).trimmed
  }

  /// Creates a GET request without headers from a path and its query.
  init(target: ArraySlice<UInt8>) throws(HTTPResponse) {
    let (path, parameters) = target.cut(at: "?")
    self.path = try path.percentDecoded()
    let spaced = parameters.map { $0 == UInt8(ascii: "+") ? UInt8(ascii: " ") : $0 }
    for parameter in spaced.split(separator: UInt8(ascii: "&")) {
      let (name, value) = parameter.cut(at: "=")
      query.append((try name.percentDecoded(), try value.percentDecoded()))
    }
  }
}

// MARK: Query parameters
extension HTTPRequest {
  func values(of name: String) -> [String] { query.filter { $0.name == name }.map(\.value) }

  func value(of name: String) -> String? { values(of: name).last }

  func flag(_ name: String) throws(HTTPResponse) -> Bool? {
    guard let value = value(of: name) else { return nil }
    if ["true", "1", "yes", "on"].contains(value.lowercased()) { return true }
    if ["false", "0", "no", "off"].contains(value.lowercased()) { return false }
    throw .error(.badRequest, "“\(name)” is “\(value)”: it must be true or false")
  }
}

extension ArraySlice<UInt8> {
  /// Returns the bytes before and after the first `separator`.
  fileprivate func cut(at separator: Unicode.Scalar) -> (ArraySlice, ArraySlice) {
    let before = prefix { $0 != UInt8(ascii: separator) }
    return (before, dropFirst(before.count + 1))
  }

  fileprivate func percentDecoded() throws(HTTPResponse) -> String {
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
