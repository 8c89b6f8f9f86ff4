import FoundationEssentials
import Grapevine
import GrapevineFoundation

// RateLimiter PORT: grants each user 2,000 requests in an hour, on all servers together.
struct Window: Codable { var (counts, end) = ([String: Int](), Date.now + 3_600) }
actor Limiter {
  var window: Window
  init(_ window: Window?) { self.window = window ?? Window() }
  func admit(_ user: String) -> Bool {
    if window.end <= .now { window = Window() }
    window.counts[user, default: 0] += 1
    return window.counts[user, default: 0] <= 2_000
  }
}

let own = "127.0.0.1:\(CommandLine.arguments.dropFirst().first ?? "7000")"
let seeds = ["127.0.0.1:7000", "127.0.0.1:7001"]
let admit = ClusterQuestion<Void, Bool>("admit").sharded(into: 16)

try await withNode(.init(bind: own, seedAddresses: seeds), leavingOn: [.sigterm, .sigint]) { node in
  try node.answer("request") { "\(try await node.ask(admit, (), key: $0.text))" }
  try await node.serve(admit, handingOver: ClusterKey<Window>("window")) { _, window in
    Limiter(window)
  } answer: { limiter, user, _ in
    await limiter.admit(user)
  } handOver: { limiter in
    await limiter.window
  }
}
