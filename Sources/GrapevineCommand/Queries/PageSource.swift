internal import Grapevine
internal import GrapevineCommandLine

/// A status page: that of a node over HTTP, or that of a node in this process.
protocol PageSource: Sendable {
  /// What messages call it.
  var place: String { get }

  func request(_ path: String) throws -> (code: Int, body: ArraySlice<UInt8>)
}

extension PageSource {
  var notGrapevine: CommandError {
    CommandError("\(place) is not a Grapevine node: give the address that a node gossips on")
  }

  /// The object at a path that every node has; `field` tells it from other servers' objects.
  func get(_ path: String, having field: String) throws -> JSON {
    guard let answer = try find(path, having: field) else { throw notGrapevine }
    return answer
  }

  /// The object at a path; nil if there is none.
  func find(_ path: String, having field: String) throws -> JSON? {
    let (code, body) = try request(path)
    guard code != 404 else { return nil }
    let answer = (try? JSON(text: String(decoding: body, as: UTF8.self))) ?? .null
    if code == 200, answer.member(field) != nil { return answer }
    guard let reason = answer.string("error") else { throw notGrapevine }
    let text = ByteText.shown(Array(reason.utf8), limit: 500)
    throw CommandError("\(place) refuses (\(code)): \(text)")
  }
}

struct OwnPage: PageSource {
  let node: Node

  var place: String { "the cluster, as \(ByteText.word(node.name))" }

  func request(_ path: String) -> (code: Int, body: ArraySlice<UInt8>) {
    let response = node.statusPageResponse(for: path)
    return (response.status, response.body[...])
  }
}
