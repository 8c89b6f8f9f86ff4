import GrapevineCore

/// An HTTP response of the status page; it is an `Error` so that error responses can be thrown.
struct HTTPResponse: Error {
  enum Status: String {
    case ok = "200 OK"
    case badRequest = "400 Bad Request"
    case forbidden = "403 Forbidden"
    case notFound = "404 Not Found"
    case methodNotAllowed = "405 Method Not Allowed"
    case tooLarge = "431 Request Header Fields Too Large"
    case unavailable = "503 Service Unavailable"

    var code: Int { Int(rawValue.prefix(3)) ?? 500 }
  }

  var status = Status.ok
  let type: String
  let body: [UInt8]

  static func text(_ text: String, type: String = "text/plain", _ status: Status = .ok) -> Self {
    HTTPResponse(status: status, type: type, body: Array(text.utf8))
  }

  static func json(_ status: Status = .ok, _ fields: (inout JSONWriter) -> Void) -> HTTPResponse {
    var json = JSONWriter(.page)
    json.writeObject(fields)
    return HTTPResponse(status: status, type: "application/json", body: json.bytes + "\n".utf8)
  }

  static func error(_ status: Status, _ message: String) -> HTTPResponse {
    json(status) { $0.add("error", message) }
  }

  /// The content type and the security headers.
  ///
  /// They let a browser run only the page's own files, and keep other sites from embedding a
  /// response.
  var headers: [(name: String, value: String)] {
    [
      ("Content-Type", "\(type); charset=utf-8"), ("Cache-Control", "no-store"),
      ("X-Content-Type-Options", "nosniff"), ("Cross-Origin-Resource-Policy", "same-origin"),
      (
        "Content-Security-Policy",
        "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
          + "img-src data:; frame-ancestors 'none'; base-uri 'none'; form-action 'none'"
      ),
    ]
  }

  /// The serialized status line and headers, including `Connection: close`.
  var head: [UInt8] {
    var lines = ["HTTP/1.1 \(status.rawValue)"] + headers.map { "\($0.name): \($0.value)" }
    lines.append("Date: \(LogTime.now().httpDate)")
    lines += ["Content-Length: \(body.count)", "Connection: close", "Allow: GET, HEAD", "", ""]
    return Array(lines.joined(separator: "\r\n").utf8)
  }
}
