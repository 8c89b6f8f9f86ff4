package import GrapevineCore

extension Node.StatusPage {
  /// An answer of the status page, for the program's own HTTP server to send.
  public struct Response: Sendable {
    /// The HTTP status, such as 200.
    public let status: Int
    /// The headers to send with it: the content type, and those that protect the page in a browser.
    public let headers: [(name: String, value: String)]
    /// The body.
    public let body: [UInt8]
  }
}

extension Node {
  /// Answers a GET request for the status page that has reached the program's own HTTP server.
  ///
  /// It checks nothing about the client, and shows all keys and values: authenticate the client
  /// first. The page's links are relative, so it works below any path that ends with a slash. If
  /// ``Configuration/statusPage`` is off, the status is 404.
  ///
  /// - Parameter target: The path below the page's own, with its query and its percent escapes,
  ///   such as `/` or `/changes?after=7`.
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

  /// How the node last found a member down; nil if its status page is off.
  package func detection(of member: MemberID) -> Detection? {
    statusRoutes?.journal.detection(of: member)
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
