import TestNodes
import TestSupport
import Grapevine
import Testing

/// A response from a status page.
struct PageAnswer {
  let text: String

  /// The status code, or nil if the response isn't HTTP.
  var code: Int? { text.hasPrefix("HTTP/1.1 ") ? Int(text.dropFirst(9).prefix(3)) : nil }
  var body: String { text.firstRange(of: "\r\n\r\n").map { String(text[$0.upperBound...]) } ?? "" }

  func has(_ parts: String...) -> Bool { parts.allSatisfy { text.contains($0) } }
}

extension Node {
  func get(_ path: String, _ headers: [String] = ["Host: localhost"]) async throws -> PageAnswer {
    try await hear((["GET \(path) HTTP/1.1"] + headers + ["", ""]).joined(separator: "\r\n"))
  }

  /// Sends raw text to the node's port and waits for a short response.
  func hear(_ pieces: String...) async throws -> PageAnswer {
    let stream = RawStream(to: address)
    for piece in pieces { stream.sendAll(Array(piece.utf8)) }
    try await eventually("the node has answered") { stream.isEnded }
    return PageAnswer(
      text: String(decoding: stream.readToEnd(within: testTimeout) ?? [], as: UTF8.self)
    )
  }

  /// Repeats the request until the response contains `part`.
  @discardableResult
  func get(_ path: String, until part: String) async throws -> PageAnswer {
    while true {
      let answer = try await get(path)
      if answer.has(part) { return answer }
      try await Task.sleep(for: .milliseconds(20))
    }
  }
}
