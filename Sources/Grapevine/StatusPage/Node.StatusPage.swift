import GrapevineCore

extension Node {
  /// Who can look into a node by HTTP, on the TCP port that it gossips on.
  ///
  /// `/` shows the cluster in a browser; `/members`, `/members/NAME`, `/locks`, `/topics`,
  /// `/status` and `/changes` return JSON, `/metrics` the Prometheus text; `/live` and `/ready`
  /// answer probes. Nothing can be changed this way, but all keys and values can be read, without a
  /// password or encryption.
  public struct StatusPage: Sendable, Hashable {
    private enum Audience {
      case nobody
      case program
      case machine
      case network
    }

    private let audience: Audience

    /// The host names by which clients can call a ``network`` page, such as `web-1.internal`.
    ///
    /// IP addresses and `localhost` always work. Other names are refused, because a web site could
    /// point its own name at the node and read it through a visitor's browser.
    public var hosts: [String] = []

    /// Whether a node with a sealer shows its cluster, unencrypted; otherwise only probes work.
    public var showsEncryptedCluster = false

    /// The most HTTP connections at a time, 1 to 65,536; a further one displaces one of them.
    public var connectionLimit = 64

    /// The most bytes of a request's line and headers, 1 KiB to 1 MiB.
    public var requestSizeLimit = 16_384

    /// The most bytes of responses that wait for their clients, 64 KiB to 1 TiB.
    ///
    /// Beyond it the oldest are broken off. One response always fits.
    public var responseByteLimit = 16_777_216

    /// How long a request and its response may take together, 100 ms to 10 min.
    public var timeout: Duration = .seconds(10)

    /// The port doesn't answer HTTP.
    public static let off = StatusPage(audience: .nobody)
    /// The port doesn't answer HTTP, but the program can serve the page on its own routes, with
    /// ``Node/statusPageResponse(for:)``.
    public static let embedded = StatusPage(audience: .program)
    /// It answers connections from a loopback address that ask for `localhost` or such an address.
    public static let local = StatusPage(audience: .machine)
    /// It answers whoever reaches the port.
    public static let network = StatusPage(audience: .network)
  }
}

extension Node.StatusPage {
  var isOn: Bool { audience != .nobody }
  var isOnGossipPort: Bool { audience == .machine || audience == .network }

  /// Why a request isn't answered; nil if it is.
  func objection(to request: HTTPRequest, from source: Endpoint, isEncrypted: Bool) -> String? {
    // A browser always names a host, so a request without one is from no other site.
    let host: AddressText.Host? =
      request.host.map { try? AddressText($0).host } ?? .name("localhost")
    if audience != .network {
      let isProxied = request.headers["forwarded"] ?? request.headers["x-forwarded-for"] != nil
      guard source.isLoopback, host?.isLoopback == true, !isProxied else {
        return "the status page is local: ask localhost on the node's machine, or set statusPage "
          + "to .network (--status-page network)"
      }
    }
    // A link from elsewhere can lead here; a script or a frame there gets nothing.
    if let site = request.headers["sec-fetch-site"], !["same-origin", "none"].contains(site),
      request.headers["sec-fetch-dest"] != "document"
    {
      return "other sites can't read the status page: open its address directly"
    }
    guard !request.isProbe else { return nil }
    guard !isEncrypted || showsEncryptedCluster else {
      return "the cluster is encrypted and this page is not: use grapevine with --key-file, or set "
        + "statusPage.showsEncryptedCluster (--show-encrypted)"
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
  /// Host names compare without case, and without a final dot.
  fileprivate func isHost(among hosts: [String]) -> Bool {
    let labels = lowercased().split(separator: ".")
    return hosts.contains { $0.trimmed.lowercased().split(separator: ".") == labels }
  }
}
