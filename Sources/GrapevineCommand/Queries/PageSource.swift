internal import Grapevine
internal import GrapevineCommandLine

/// A source of status page responses: a remote node over HTTP, or a node in this process.
protocol PageSource: Sendable {
  /// The name of the source in messages.
  var displayName: String { get }

  func request(_ path: String) throws -> (code: Int, body: ArraySlice<UInt8>)
}

extension PageSource {
  var notGrapevineError: CommandError {
    CommandError("\(displayName) is not a Grapevine node: give the address that a node gossips on")
  }

  /// Fetches the object at a path that every node serves.
  ///
  /// The object must have `field`. This check distinguishes a Grapevine node from other HTTP
  /// servers.
  func get(_ path: String, having field: String) throws -> JSON {
    guard let answer = try find(path, having: field) else { throw notGrapevineError }
    return answer
  }

  /// Fetches the object at `path`; nil if the response is 404.
  func find(_ path: String, having field: String) throws -> JSON? {
    let (code, body) = try request(path)
    guard code != 404 else { return nil }
    let answer = (try? JSON(text: String(decoding: body, as: UTF8.self))) ?? .null
    if code == 200, answer.member(field) != nil { return answer }
    guard let reason = answer.string("error") else { throw notGrapevineError }
    let text = ByteText.formatted(Array(reason.utf8), limit: 500)
    throw CommandError("\(displayName) refuses (\(code)): \(text)")
  }
}

struct InProcessPage: PageSource {
  let node: Node

  var displayName: String { "the cluster, as \(ByteText.word(node.name))" }

  func request(_ path: String) -> (code: Int, body: ArraySlice<UInt8>) {
    let response = node.statusPageResponse(for: path)
    return (response.status, response.body[...])
  }
}
