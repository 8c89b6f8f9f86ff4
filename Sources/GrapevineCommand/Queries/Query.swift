internal import Glibc
internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

/// Runs the commands that read the status page of a running node or of a temporary node.
struct Query: Sendable {
  private let command: Subcommand
  private let options: CommandOptions
  /// The client of a running node; nil if the command joins the cluster instead.
  let client: (any PageSource)?
  /// The address to join through; nil if `--join` was given.
  private let address: String?
  /// The member name and optional key for `get`.
  private let operands: [String]

  /// Validates the operands.
  ///
  /// - Throws: ``UsageError``, which names the invalid argument and the expected form.
  init(_ command: Subcommand, _ options: CommandOptions) throws {
    (self.command, self.options) = (command, options)
    let hasAddress = options.node.joinAddresses.isEmpty && options.node.controlPath == nil
    guard hasAddress || options.operands.count < (command == .get ? 3 : 1) else {
      throw UsageError("--join takes the place of HOST:PORT: leave out one of them")
    }
    var words = try options.operandTexts(
      command == .get ? (hasAddress ? 2...3 : 1...2) : 0...(hasAddress ? 1 : 0),
      of: command
    )
    let isLocal = hasAddress && words.isEmpty
    let address = hasAddress && !words.isEmpty ? words.removeFirst() : ":7000"
    let client = try PageClient(address, timeout: options.timeout)
    let socket = ControlClient(path: LocalPage.socketPath, style: .pipe, timeout: options.timeout)
    let page: any PageSource = isLocal ? LocalPage(page: client, socket: socket) : client
    self.client = options.joinsCluster ? nil : options.controlClient as (any PageSource)? ?? page
    self.address = hasAddress ? AddressArgument.withPort(client.displayName) : nil
    operands = words
  }

  /// Runs the query and returns the exit status.
  func run(to output: QueryOutput = .standard) throws -> CInt {
    if let client { return try run(on: client, to: output) }
    var options = options
    options.node.joinAddresses += address.map { [$0] } ?? []
    return try CommandSession.run(options) { session in
      // This blocks a thread of the cooperative pool. That is acceptable, because only `watch` runs
      // for long, and `watch` stops on cancellation.
      try run(on: InProcessPage(node: session.node), to: .standard)
    }
  }

  private func run(on page: any PageSource, to output: QueryOutput) throws -> CInt {
    func show(_ answer: JSON, _ event: String, as lines: (JSON) -> [String]) throws {
      let json = { [answer.withCommonFields(event: event).line] }
      try output.write(lines: options.isJSON ? json() : lines(answer))
    }
    switch command {
    case .doctor:
      let answer = try diagnosis(page)
      try show(answer, "doctor", as: AnswerText.diagnosis)
      return answer.list("problems").isEmpty ? 0 : 1
    case .members: try show(members(page), "members", as: AnswerText.members)
    case .status:
      try show(
        page.getWithReleases("/status", having: "fingerprint"),
        "status",
        as: AnswerText.status
      )
    case .topics: try show(page.get("/topics", having: "topics"), "topics", as: AnswerText.topics)
    case .locks:
      try show(locks(page), "locks") { AnswerText.locks($0, listsAll: options.ring != nil) }
    case .get where operands.count == 1: try show(member(page), "show", as: AnswerText.member)
    case .get:
      let member = try member(page)
      guard let key = member.list("keys").first else { throw page.notGrapevineError }
      if let state = ["down": "is down", "left": "has left"][member.word("state")] {
        output.warn("\(member.word("name")) \(state), so this value may be out of date")
      }
      guard options.isJSON || output.isTerminal else {
        try output.write(key.valueBytes)
        break
      }
      let owner = member.members.filter { ["name", "generation", "state"].contains($0.name) }
      try show(key.adding(.object(owner)), "show") { [ByteText.formatted($0.valueBytes)] }
    default: try watch(page, output)
    }
    return 0
  }

  private func diagnosis(_ page: any PageSource) throws -> JSON {
    var answer = try page.get("/doctor", having: "checkup")
    let deadline = MachineClock.now + (options.timeout + .seconds(20))
    while !answer.isTrue("complete") {
      guard MachineClock.now < deadline else {
        throw CommandError("\(page.displayName) did not finish its checkup")
      }
      usleep(100_000)
      answer = try page.get("/doctor?checkup=\(answer.count("checkup") ?? 0)", having: "checkup")
    }
    return answer
  }

  private func watch(_ page: any PageSource, _ output: QueryOutput) throws {
    var feed = ChangeFeed(page: page)
    while true {
      for change in try feed.next() {
        let time = LogTime(millisecondsSince1970: UInt64(change.count("time") ?? 0))
        let json = change.withCommonFields(event: AnswerText.eventName(of: change), at: time)
        try output.write(lines: [options.isJSON ? json.line : AnswerText.change(change)])
      }
      try output.waitForNextPoll()
      try Task.checkCancellation()
    }
  }

  private func members(_ page: any PageSource) throws -> JSON {
    let filters =
      options.states.map { "state=\($0)" }
      + options.keys.map { "has=\(PageClient.percentEncoded($0))" }
    let answer = try page.getWithReleases(
      "/members?\(filters.joined(separator: "&"))",
      having: "members"
    )
    return answer.filtering("members") { client != nil || !$0.isTrue("self") }
  }

  private func locks(_ page: any PageSource) throws -> JSON {
    let all = try page.get("/locks", having: "rings")
    guard let name = options.ring else { return all }
    let answer = all.filtering("rings") {
      ["name", "election", "id"].map($0.string).contains(name)
    }
    let shown = answer.list("rings").map { $0.string("name") }
    guard shown.isEmpty else {
      return answer.filtering("majorities") { shown.contains($0.string("ring")) }
    }
    throw CommandError(missing: "ring", name, among: all.list("rings").map { $0.word("name") })
  }

  private func member(_ page: any PageSource) throws -> JSON {
    let fields = zip(["name", "key"], operands).map { "\($0)=\(PageClient.percentEncoded($1))" }
    let path = "/members/?\(fields.joined(separator: "&"))"
    if let member = try page.find(path, having: "keys") { return member }
    let name = operands[0]
    if operands.count == 2, let member = try page.find("/members/?\(fields[0])", having: "keys") {
      let keys = member.list("keys").map { $0.word("key") }
      throw CommandError("\(ByteText.word(name)) has", missing: "key", operands[1], among: keys)
    }
    let names = try members(page).list("members").map { $0.word("name") }
    throw CommandError(missing: "member", name, among: names)
  }
}
