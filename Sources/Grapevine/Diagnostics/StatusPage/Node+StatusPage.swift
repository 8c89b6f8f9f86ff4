package import GrapevineCore
import GrapevineTransport

extension Node.StatusPage {
  /// A status page response for the program's own HTTP server to send.
  public struct Response: Sendable {
    /// The HTTP status, such as 200.
    public let status: Int
    /// The headers to send: the content type and the browser security headers.
    public let headers: [(name: String, value: String)]
    /// The body.
    public let body: [UInt8]
  }
}

extension Node {
  /// Answers a GET request for the status page that has reached the program's own HTTP server.
  ///
  /// The page shows all keys and values, and this method does no access control, so authenticate
  /// the client first.
  ///
  /// The page's links are relative, so you can serve it under any path that ends with a slash. If
  /// ``Configuration/statusPage`` is off, the status is 404.
  ///
  /// - Parameter target: The percent-encoded path and query, relative to the page's root, such as
  ///   `/` or `/changes?after=7`.
  /// - Returns: The response to send.
  public func statusPageResponse(for target: String) -> StatusPage.Response {
    let response: HTTPResponse
    do {
      response = respond(to: try HTTPRequest(target: Array(target.utf8)[...]))
    } catch {
      response = error
    }
    return .init(status: response.status.code, headers: response.headers, body: response.body)
  }

  /// Returns how the member's latest failure was detected.
  ///
  /// Returns nil if the status page is off, or its journal has no such failure.
  package func detection(of member: MemberID) -> Detection? {
    statusRoutes?.journal.detection(of: member)
  }

  /// Holds `/ready` back for work that may be about to call `serve`.
  ///
  /// Work that has started gets `lockGrace`, within which no shard could be loaded anyway.
  package func awaitWork(hasStarted: Bool) {
    let time = runtime.inspectEngine { $1 + $0.configuration.lockGrace }
    statusRoutes?.workStartsBy.withLock { $0 = hasStarted ? time : .never }
  }

  func respond(to request: HTTPRequest) -> HTTPResponse {
    do {
      return try statusRoutes?.respond(to: request, for: self)
        ?? .error(.notFound, "the status page is off: set statusPage to .embedded")
    } catch {
      return error
    }
  }
}
