import GrapevineCore

extension Node {
  /// The access rules and limits of a node's HTTP status page, which shares the TCP gossip port.
  ///
  /// The page has these paths:
  ///
  /// - `/` shows the cluster in a browser.
  /// - `/members`, `/members/NAME`, `/locks`, `/topics`, `/status` and `/changes` return JSON.
  /// - `/doctor` asks all members for their problems.
  /// - `/metrics` returns the metrics in the Prometheus text format.
  /// - `/live` and `/ready` answer health probes.
  ///
  /// The page is read-only, but it exposes all keys and values without a password or encryption.
  public struct StatusPage: Sendable, Hashable {
    private enum Audience {
      case nobody
      case program
      case machine
      case scrapers
      case network
    }

    private let audience: Audience

    /// The host names under which clients can reach a ``network`` page, such as `web-1.internal`.
    ///
    /// IP addresses and `localhost` always work. Other names are refused, because a web site could
    /// point its own name at the node and read the page through a visitor's browser.
    public var hosts: [String] = []

    /// Whether a node that uses encryption still serves the cluster's state over plain HTTP.
    ///
    /// If false, such a node answers only `/live` and `/ready`, and `/metrics` with ``metrics``.
    public var showsEncryptedCluster = false

    /// The maximum number of HTTP connections, 1 to 65,536.
    ///
    /// At the limit, each new connection evicts an old connection.
    public var connectionLimit = 64

    /// The maximum size in bytes of a request's line and headers, 1 KiB to 1 MiB.
    public var requestSizeLimit = 16_384

    /// The maximum total size in bytes of unsent responses, 64 KiB to 1 TiB.
    ///
    /// Above the limit, the oldest responses are aborted. The newest response is always sent, even
    /// if it alone exceeds the limit.
    public var responseByteLimit = 16_777_216

    /// How long a request and its response may take together, 100 ms to 10 min.
    public var timeout: Duration = .seconds(10)

    /// The port doesn't answer HTTP.
    public static let off = StatusPage(audience: .nobody)
    /// The port doesn't answer HTTP, but the program can serve the page on its own routes, with
    /// ``Node/statusPageResponse(for:)``.
    public static let embedded = StatusPage(audience: .program)
    /// The port answers loopback clients that request `localhost` or a loopback address.
    public static let local = StatusPage(audience: .machine)
    /// Like ``local``, but any client can read `/metrics` and the probes, even with encryption.
    ///
    /// The metrics have the names of members and rings, but none of their values.
    public static let metrics: StatusPage = StatusPage(audience: .scrapers)
    /// The port answers any client that can reach it.
    public static let network = StatusPage(audience: .network)
  }
}

extension Node.StatusPage {
  var isOn: Bool { audience != .nobody }
  var isOnGossipPort: Bool { isOn && audience != .program }

  /// Returns why the request is forbidden; nil if it is allowed.
  func denialReason(for request: HTTPRequest, from source: Endpoint, isEncrypted: Bool) -> String? {
    // Treat a missing host as `localhost`. Browsers always send a host, so such a request can't be
    // a cross-site request.
    let host: AddressText.Host? =
      request.host.map { try? AddressText($0).host } ?? .name("localhost")
    let isOpen = audience == .scrapers && (request.isProbe || request.route == "/metrics")
    if audience != .network, !isOpen {
      let isProxied = request.headers["forwarded"] ?? request.headers["x-forwarded-for"] != nil
      guard source.isLoopback, host?.isLoopback == true, !isProxied else {
        let cure =
          request.isProbe || request.route == "/metrics"
          ? ".metrics (--status-page metrics)" : ".network (--status-page network)"
        return "the status page is local: ask localhost on the node's machine, or set statusPage "
          + "to \(cure)"
      }
    }
    // Allow links from other sites, but not their scripts or frames.
    if let site = request.headers["sec-fetch-site"], !["same-origin", "none"].contains(site),
      request.headers["sec-fetch-dest"] != "document"
    {
      return "other sites can't read the status page: open its address directly"
    }
    guard !request.isProbe, !isOpen else { return nil }
    guard !isEncrypted || showsEncryptedCluster else {
      return "the cluster is encrypted and this page is not: use grapevine with --control or "
        + "--key-file (not for status and topics), or set statusPage.showsEncryptedCluster "
        + "(--show-encrypted)"
    }
    switch host {
    case .address?: return nil
    case .name(let name)? where name.isHost(among: hosts + ["localhost"]): return nil
    case .name?, nil:
      return "the Host header is unknown: use the node's IP address, or add the name to "
        + "statusPage.hosts (--page-host)"
    }
  }
}

extension AddressText.Host {
  fileprivate var isLoopback: Bool {
    switch self {
    case .address(let endpoint): endpoint.isLoopback
    case .name(let name): name.isHost(among: ["localhost"])
    }
  }
}

extension String {
  /// Compares host names, ignoring case and a trailing dot.
  fileprivate func isHost(among hosts: [String]) -> Bool {
    let labels = lowercased().split(separator: ".")
    return hosts.contains { $0.trimmed.lowercased().split(separator: ".") == labels }
  }
}
