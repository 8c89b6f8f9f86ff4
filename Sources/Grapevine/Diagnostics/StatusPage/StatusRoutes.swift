import GrapevineCore
import GrapevineTransport

/// Routes each status page request to the handler for its path.
struct StatusRoutes: Sendable {
  let journal: ChangeJournal
  let isReady: (@Sendable (Node) -> Bool)?
  let startedAt = MonotonicClock.now()
  /// The time by which the program has had the chance to call `serve`.
  let workStartsBy: Locked<Instant> = Locked(.zero)
  /// The running commands, whose problem metric is exported as zero while they are healthy.
  let commands: Locked<[ProblemList.Key]> = Locked([])

  func respond(to request: HTTPRequest, for node: Node) throws(HTTPResponse) -> HTTPResponse {
    let key = request.value(of: "key")
    switch request.route {
    case "/": return .text(PageFiles.html, type: "text/html")
    case "/page.css": return .text(PageFiles.style, type: "text/css")
    case "/page.js": return .text(PageFiles.script, type: "text/javascript")
    case "/live":
      // Report a node that has left as live: it is about to exit, and must not be restarted.
      return [.active, .left].contains(node.status)
        ? .text("live\n") : .text("not live: the node has stopped for good\n", .unavailable)
    case "/ready":
      return notReadyReason(node).map { .text("not ready: \($0)\n", .unavailable) }
        ?? .text("ready\(leaseRemark(node))\n")
    case "/metrics":
      let metrics = try request.flag("peers") ?? true ? node.metrics : node.metrics.withoutPeers
      var page = PrometheusPage([:])
      let problems = metrics.problems.families(commands: commands.withLock { $0 })
      page.write(metrics.families.filter { $0.name != [Problem].metricName } + problems)
      return .text(page.text, type: "text/plain; version=0.0.4")
    case "/status": return statusResponse(node)
    case "/doctor": return node.doctorResponse(checkup: request.value(of: "checkup"))
    case "/changes":
      guard let number = Int(request.value(of: "after") ?? "0"), number >= 0 else {
        return .error(.badRequest, "“after” must be the number of a change, such as 0")
      }
      let isWhole = try request.flag("whole") ?? false
      return .json { journal.write(after: number, isWhole: isWhole, to: &$0) }
    case "/locks": return .json(.ok, ClusterView(of: node).writeLocks)
    case "/topics":
      let queues = node.hub.messages.inspectReceivers(\.queues)
      return .json { json in
        json.add("node", node.name)
        node.hub.messages.topics?.write(queues: queues, to: &json)
      }
    case "/members":
      if let name = request.value(of: "name") { return memberResponse(name, key, node) }
      let filter = try MemberFilter(request)
      node.runtime.withEngine { $0.measureRoundTrips(now: $1) }
      let expectsReleases = node.runtime.withEngine { $0.askForReleases(now: $1) }
      return .json { json in
        ClusterView(of: node).writeMembers(filter, to: &json)
        json.add("expectsReleases", expectsReleases)
      }
    case _ where request.path.utf8.starts(with: "/members/".utf8):
      let name = String(decoding: request.path.utf8.dropFirst("/members/".count), as: UTF8.self)
      return memberResponse(name, key, node)
    default:
      let paths =
        "/, /members, /members/NAME, /locks, /topics, /status, /doctor, /changes, /metrics, "
        + "/live and /ready"
      return .error(.notFound, "there is no “\(request.path)”: the paths are \(paths)")
    }
  }

  /// Returns why the node isn't ready; nil if it is ready.
  private func notReadyReason(_ node: Node) -> String? {
    guard node.status == .active else { return "the node has left or stopped" }
    guard !node.localMember.isLeaving else { return "the node is about to leave" }
    guard !node.isInFirstContact else { return "the node is still joining" }
    if node.runtime.inspectEngine({ engine, _ in engine.configuration.stopsInMinority }) {
      switch node.connectivity {
      case .searching:
        return "the node still looks for its cluster: \((node.searchObstacle ?? .untried).rawValue)"
      case .minority: return "most members don't answer"
      case .connected: break
      }
    }
    guard workStartsBy.withLock({ $0 }) <= MonotonicClock.now() else {
      return "the program's work is starting"
    }
    if let ring = node.runtime.inspectEngine({ $0.firstStartingRing(now: $1) }) {
      let lack = ring.majorityOf == nil ? "has no lease" : "doesn't vote"
      return "the node \(lack) in “\(ring.ring)” yet\(leaseRemark(node))"
    }
    let services = node.services.withLock { Array($0) }
    if let ring = services.first(where: { !$0.canServe }) {
      return "no shard of “\(ring.prefix)” is loaded\(leaseRemark(node))"
    }
    return isReady?(node) ?? true ? nil : "the program's condition doesn't hold"
  }

  /// Returns why the node has no lease, after a semicolon; empty if nothing is wrong.
  private func leaseRemark(_ node: Node) -> String {
    let statuses = node.runtime.inspectEngine { $0.majorities(now: $1) }
    return statuses.compactMap(\.obstacle).first.map { "; no majority: \($0.reason)" } ?? ""
  }

  private func statusResponse(_ node: Node) -> HTTPResponse {
    let status = if case .nameTaken = node.status { "nameTaken" } else { "\(node.status)" }
    let expectsReleases = node.runtime.withEngine { $0.askForReleases(now: $1) }
    return .json { json in
      ClusterView(of: node).writeStatus(to: &json)
      json.add("problems", each: node.problems) { $1.write(to: &$0) }
      json.add("expectsReleases", expectsReleases)
      json.add("status", status)
      json.add("ready", notReadyReason(node) == nil)
      // In the other modes, a node answers a plain stream in plain text.
      json.add("encrypted", node.sealingMode == .require)
      json.add("tcpOnly", node.runtime.driver.mailbox != nil)
      json.add("uptimeSeconds", MonotonicClock.now().since(startedAt) / .seconds(1))
    }
  }

  private func memberResponse(_ name: String, _ key: String?, _ node: Node) -> HTTPResponse {
    let view = ClusterView(of: node)
    guard let member = view.engine.member(named: name, now: view.now) else {
      return .error(.notFound, "the node knows no member “\(name)”")
    }
    guard let key else {
      return .json { view.write(member, keyLimit: 1_000, sizeLimit: 1_024, to: &$0) }
    }
    guard let entry = view.engine.entry(key, of: name) else {
      return .error(.notFound, "the member “\(name)” has no key “\(key)”")
    }
    return .json { view.write(member, keyLimit: 0, sizeLimit: .max, asked: [entry], to: &$0) }
  }
}
