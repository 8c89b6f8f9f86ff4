import Glibc
import Grapevine
import GrapevineCore
import GrapevineEncryption
import GrapevineTransport

/// Runs a node in a separate process, for tests that stop, resume and kill it.
///
/// The arguments are the name, the bind address, the gossip interval and the member expiry (both in
/// milliseconds), and any number of settings such as `member-limit=100`. The process executes
/// commands from standard input and exits at end of input, so it never outlives its test. It prints
/// one line per event, prefixed with the monotonic time.
@main
enum NodeProcess {
  static func main() async throws {
    let arguments = CommandLine.arguments
    let times = arguments.dropFirst(3).prefix(2).compactMap { Int($0) }
    guard times.count == 2 else {
      print("usage: \(arguments[0]) NAME ADDRESS INTERVAL EXPIRY [SETTING=VALUE]…")
      exit(2)
    }
    var configuration = Node.Configuration()
    configuration.name = arguments[1]
    configuration.bind = arguments[2]
    configuration.gossip.interval = .milliseconds(times[0])
    configuration.gossip.memberExpiry = .milliseconds(times[1])
    configuration.logSink = PrintingSink()
    for setting in arguments.dropFirst(5) { apply(setting, to: &configuration) }
    let node = try Node(configuration)
    defer { node.close() }
    node.watch(PrintingWatcher())
    say("address \(node.address)")
    while let line = readLine() {
      await execute(line.split(separator: " ").map(String.init), node)
    }
  }

  /// Applies a setting such as `member-limit=100`; an unknown one ends the process.
  private static func apply(_ setting: String, to configuration: inout Node.Configuration) {
    let parts = setting.split(separator: "=", maxSplits: 1).map(String.init)
    let number = parts.last.flatMap { Int($0) } ?? 0
    switch parts.first {
    case "stream-timeout": configuration.gossip.streamTimeout = .milliseconds(number)
    case "member-limit": configuration.gossip.memberLimit = number
    case "packet": configuration.gossip.maximumPacketSize = number
    case "seed":
      let seed = parts.last ?? ""
      configuration.seeds = { [seed] }
    case "advertise": configuration.advertise = parts.last
    case "interface": configuration.interfaces += parts.suffix(1)
    case "seed-interval": configuration.seedInterval = .milliseconds(number)
    #if Encryption
      case "key":
        let key = try? SealingKey(hexadecimal: parts.last ?? "")
        configuration.sealer = key.flatMap { try? Keyring($0) }
    #endif
    case "tcp-only": configuration.transport = .streams
    case "slow-detection": configuration.gossip.fastDetection = false
    case "no-netlink": refuse(family: AF_NETLINK, with: EAFNOSUPPORT)
    case "no-ipv6": refuse(family: AF_INET6, with: EPERM)
    case "activated":
      // activated=PORT:NAME:NAME:NAME
      let names = parts.last?.split(separator: ":", maxSplits: 1).map(String.init) ?? []
      configuration.sockets = activate(port: UInt16(names[0]) ?? 0, names: names.last ?? "")
    case "wall": WallClockShift.step(milliseconds: number)
    default:
      print("unknown setting \(setting)")
      exit(2)
    }
  }

  private static func execute(_ words: [String], _ node: Node) async {
    do {
      switch words.first {
      case "join":
        say("joined \(try await node.join(Array(words.dropFirst())).joined(separator: " "))")
      case "leave": say("left \(try await node.leave())")
      case "set" where words.count == 3:
        say("version \(try node.set(words[1], words[2]))")
      case "spread":
        say("spread \(try await node.waitForReplication(timeout: .seconds(30)))")
      case "lock" where words.count == 2:
        // The lock is released immediately.
        let epoch = try await node.withLocks(prefix: "process") { ring in
          try await ring.lock(words[1], timeout: .seconds(30)).epoch
        }
        say("locked \(epoch)")
      case "members":
        let live = node.memberSummaries.filter(\.isLive)
        say("members \(live.map { "\($0.id)" }.joined(separator: " "))")
      case "metrics":
        say("metrics \(metrics(of: node))")
      default:
        guard try !executeQuery(words, node), try !executeFault(words, node) else { return }
        say("unknown \(words.joined(separator: " "))")
      }
    } catch {
      say("failed \(error)")
    }
  }

  private static func metrics(of node: Node) -> String {
    let metrics = node.counters
    return """
      accusations \(metrics.accusationsOut) verdicts \(metrics.verdictsOut) \
      pauses \(metrics.pauses) heartbeats \(metrics.heartbeatsOut) \
      suspicions \(metrics.suspicions) refutations \(metrics.refutations) \
      relayAnswers \(metrics.relayAnswers) streamAnswers \(metrics.streamAnswers) \
      streamsIn \(metrics.streamsIn) streamsOut \(metrics.streamsOut) \
      streamsFailed \(metrics.streamsFailed) streamFallbacks \(metrics.streamFallbacks) \
      streamBytesIn \(metrics.streamBytesIn) \
      liveness \(node.metrics.livenessConnectionCount)
      """
  }
}

/// Prints a timestamped line with a single unbuffered write, so any thread can call it.
func say(_ text: String) {
  let line = Array("\(MonotonicClock.now().nanoseconds) \(text)\n".utf8)
  _ = line.withUnsafeBytes { write(STDOUT_FILENO, $0.baseAddress, $0.count) }
}

private struct PrintingWatcher: Watcher {
  func didJoin(_ member: MemberID) { say("event joined \(member)") }
  func didLeave(_ member: MemberID) { say("event left \(member)") }
  func didGoDown(_ member: MemberID) { say("event down \(member)") }
  func didComeUp(_ member: MemberID) { say("event up \(member)") }
  func didSet(_ entry: Entry, of member: MemberID) { say("event set \(member) \(entry.key)") }
  func didDelete(_ key: String, version: Version, of member: MemberID) {
    say("event deleted \(member) \(key)")
  }
  func didExpire(_ member: MemberID) { say("event expired \(member)") }
  func didReplace(_ old: MemberID, by new: MemberID) { say("event replaced \(old) \(new)") }
}

private struct PrintingSink: LogSink {
  var minimumLevel: LogLevel { .warning }
  func log(_ record: LogRecord) { say("log \(record)") }
}
