internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineTransport

/// One Grapevine member of `eval peers`; the programs in `eval/Peers` do the same for the others.
///
/// A member records events with their time, and prints them only on request. One of them is
/// `down NAME`. It reads these commands from standard input:
///
/// - `expect COUNT` makes it record `knows COUNT` once its cluster has that size.
/// - `join ADDRESS` joins a cluster.
/// - `set MARK` overwrites the member's one value with the mark and a counter. Every other member
///   records `has MARK` when it first sees that mark.
/// - `report` prints the new events.
/// - `fill COUNT` sets that many keys to 100 random bytes, and prints `holds COUNT`.
/// - `fetch ADDRESS COUNT` joins a filled member, and prints `holds COUNT` once it has the keys.
enum PeerMember {
  private struct Recorder: Watcher {
    let record: Locked<EventRecord>

    func didJoin(_ member: MemberID) { record.withLock { $0.recordJoin() } }
    func didGoDown(_ member: MemberID) { record.withLock { $0.recordDown(member.name) } }
    func didSet(_ entry: Entry, of member: MemberID) {
      record.withLock { $0.recordValue(entry.value) }
    }
  }

  /// Runs until standard input ends.
  static func run(name: String) throws {
    var configuration = Node.Configuration()
    (configuration.name, configuration.bind) = (name, "127.0.0.1:0")
    configuration.logSink = nil
    let node = try Node(configuration)
    let record = Locked(EventRecord())
    Mesh.printEvent("ready \(name) \(node.address)")
    var writeCount = 0
    while let line = readLine() {
      let words = line.utf8.split(separator: UInt8(ascii: " ")).map { String(Substring($0)) }
      switch (words.first, words.count) {
      case ("set", 2):
        writeCount += 1
        try node.set("v", EventRecord.value(mark: Int(words[1]) ?? 0, writeCount: writeCount))
      case ("expect", 2):
        record.withLock { $0.expectedCount = Int(words[1]) ?? 0 }
        node.watch(Recorder(record: record))
      case ("join", 2): join(node, to: words[1]) { _ in }
      case ("report", 1):
        for line in record.withLock({ $0.drainLines() }) { StandardOutput.write(line + "\n") }
      case ("fill", 2): try fill(node, count: UInt(words[1]) ?? 0)
      case ("fetch", 3):
        join(node, to: words[1]) { owner in
          // Keys arrive in the order in which they were set.
          try await node.waitForKeys(["key-\(words[2])"], of: owner)
          Mesh.printEvent("holds \(words[2])")
        }
      default: throw CommandError("a member has no command “\(line)”")
      }
    }
  }

  private static func join(
    _ node: Node,
    to address: String,
    then body: @escaping @Sendable (_ seedName: String) async throws -> Void
  ) {
    Task {
      do {
        for name in try await node.join([address]) { try await body(name) }
      } catch {
        Mesh.printEvent("failed \(error)")
      }
    }
  }

  private static func fill(_ node: Node, count: UInt) throws {
    var random = Xoshiro256(seed: 1)
    for index in 0..<count {
      let value = (0..<100).map { _ in UInt8(truncatingIfNeeded: random.next()) }
      try node.set("key-\(index + 1)", value)
    }
    Mesh.printEvent("holds \(count)")
  }
}
