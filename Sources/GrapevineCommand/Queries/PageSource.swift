internal import Glibc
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

  /// Fetches the object, and retries briefly while the node waits for its members' releases.
  func getWithReleases(_ path: String, having field: String) throws -> JSON {
    var answer = try get(path, having: field)
    for milliseconds: UInt32 in [10, 60, 330] where answer.isTrue("expectsReleases") {
      usleep(milliseconds * 1_000)
      answer = try get(path, having: field)
    }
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

/// This host's node: its page, or else the socket of the packaged service.
struct LocalPage: PageSource {
  static let socketPath: String = "/run/grapevine/control"

  let page: PageClient
  let socket: ControlClient

  var displayName: String { page.displayName }

  func request(_ path: String) throws -> (code: Int, body: ArraySlice<UInt8>) {
    let result = Result { try page.request(path) }
    guard (try? result.get())?.code ?? 403 == 403, access(socket.path, F_OK) == 0 else {
      return try result.get()
    }
    return try socket.request(path)
  }
}
