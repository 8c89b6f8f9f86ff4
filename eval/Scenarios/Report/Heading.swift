internal import GrapevineCommandLine
internal import GrapevineCore

/// Builds the heading that `eval` prints before a scenario runs.
extension Evaluation {
  /// Returns lines that describe the scenario and the conditions it runs under.
  static func heading(_ options: Options) -> [String] {
    TextLayout.wrapped("\(options.scenario.rawValue): \(options.scenario.outline.summary)")
      + TextLayout.listed(conditions(options)) + TextLayout.wrapped(details(options) ?? "")
      + TextLayout.wrapped(options.workloadText ?? "")
  }

  /// Returns a warning if a debug build would distort the measured times.
  ///
  /// Virtual times are the same in every build.
  static func debugBuildWarning(_ options: Options, isOptimized: Bool) -> [String] {
    guard !isOptimized, !options.isSimulated else { return [] }
    return ["a debug build is slow: for times that count, use swift run -c release eval"]
  }

  private static func conditions(_ options: Options) -> [String] {
    let (nodes, seed) = ("\(options.nodes) nodes", "seed \(options.seed)")
    let (interval, duration) = ("interval \(options.interval.text)", options.duration.text)
    let runs = options.runs == 1 ? "1 run" : "\(options.runs) runs"
    let length = options.burstCount.map { "\($0) in a row" } ?? "for \(duration)"
    let extent = options.scenario.outline.runs == nil ? length : runs
    switch options.scenario {
    case .bench: return []
    case .messages where options.comparesWithTCP: return ["2 and 3 processes", "loopback"]
    case .messages where options.overloadsCalls: return ["2 nodes for each row", "loopback"]
    case .exits: return ["\(options.nodes) processes", "loopback", interval, extent]
    case .peers: return ["\(options.nodes) processes", "loopback", extent, "times are medians"]
    case .leases: return [nodes, "simulated", seed]
    case .reads: return [nodes, "\(options.keyCount) keys", "loopback"]
    case .ring: return [nodes, "\(options.keyCount) keys", "loopback", interval]
    case .report: return ["up to \(nodes)", "simulated", "and real sockets", extent, seed]
    case .simulateMessages: return ["2 to \(nodes)", "simulated", "loss up to 25 %", extent, seed]
    case .simulateMaps: return ["2 to \(nodes)", "simulated", "loss up to 20 %", extent, seed]
    case .calls: return [nodes, "loopback", "times are medians"]
    case .survey: return ["3 to \(nodes)", "simulated", "loss up to 2 %", extent, seed]
    case .surveyServices: return ["1 to \(options.nodes) servers", "simulated", extent, seed]
    case .simulateLocks:
      let workers = options.usesMajority ? "majorities of 2 to 5" : "2 to \(options.nodes) workers"
      let group = options.drawsIslands ? "hosts with 1 to 3 members" : workers
      return [group, "simulated", "loss up to 20 %", extent, seed]
    case .shard:
      var list = options.weights.prefix(5).map { "\($0)" }.joined(separator: ", ")
      if options.weights.count > 5 { list += ", …" }
      let weights = options.weights.count == 1 ? "weight \(list)" : "weights \(list) in turn"
      return [nodes, "\(options.keyCount) keys", weights, seed]
    default:
      let loops = options.loops == 1 ? "1 loop" : "\(options.loops) loops"
      let networkDetail =
        options.network == .loopback ? loops : "latency \(ValueText.text(options.latency))"
      let loss = "loss \(NumberText.trimmed(options.loss, 6))"
      let push = options.push == .tree ? [] : ["push off"]
      let network = options.grpcFolder == nil ? options.network.rawValue : "gRPC on loopback"
      let links = options.linkSpeed.map { ["links of \($0.text)"] } ?? []
      let zones = "\(options.zoneCount) zones \(options.zoneLatency.text) apart"
      let start = [nodes, network, networkDetail] + (options.zoneCount > 0 ? [zones] : [])
      guard options.scenario != .zones else { return start + [loss, seed] }
      return start + links + [loss] + push + [interval, extent, seed]
    }
  }

  /// Returns scenario-specific details, which are printed below the conditions.
  private static func details(_ options: Options) -> String? {
    let size = NumberText.bytes(options.valueSize)
    switch options.scenario {
    case .compare: return "compared: \(options.comparison.variedOption.summary)"
    case .propagate where options.givenValueSize != nil: return "updates with a value of \(size)"
    case .detect:
      let kinds = options.kills.map { $0 == .silence ? "silently" : "with its sockets closed" }
      let victims = options.victims == 1 ? "1 victim" : "\(options.victims) victims at once"
      return "\(victims), each killed \(kinds.joined(separator: " or "))"
    case .idle where options.oneWayCuts > 0:
      return "links cut in one direction: \(options.oneWayCuts)"
    case .sync:
      let big = options.bigValueSize.map { ", one of \(NumberText.bytes($0))" } ?? ""
      let how = options.isLive ? "set on one node of the running cluster" : "on one member"
      return "\(options.keyCount) keys with values of \(size)\(big), \(how)"
    case .partition:
      let sizes = options.shape.sizes(of: options.nodes) ?? []
      let sides = sizes.map { "\($0)" }.joined(separator: "/")
      let dead = options.victims == 0 ? "" : ", victims killed as it begins: \(options.victims)"
      return "split \(sides) for \(options.length.text)\(dead)"
    case .messages where options.comparesWithTCP:
      return "in place of broadcasts: one send after the other, beside a plain TCP socket"
    case .messages where options.overloadsCalls:
      return "in place of broadcasts: calls at three times a service's capacity, then at half"
    case .messages:
      let pace = options.burstCount == nil ? "\(options.rate) broadcasts/s" : "broadcasts"
      return "\(pace) of \(size) from one node"
    default: return nil
    }
  }
}
