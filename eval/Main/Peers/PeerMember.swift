internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineTransport

/// One Grapevine member of `eval peers`; the programs in `eval/Peers` do the same for the others.
///
/// A member prints the events of a ``Mesh``, and reads these commands from standard input:
///
/// - `join ADDRESS` joins a cluster.
/// - `set MARK` overwrites the member's one value with the mark and a counter. Every other member
///   prints `has MARK` when it first sees that mark.
/// - `fill COUNT` sets that many keys to 100 random bytes, and prints `holds COUNT`.
/// - `fetch ADDRESS COUNT` joins a filled member, and prints `holds COUNT` once it has the keys.
enum PeerMember {
  /// Runs until standard input ends.
  static func run(name: String) throws {
    var configuration = Node.Configuration()
    (configuration.name, configuration.bind) = (name, "127.0.0.1:0")
    let node = try Node(configuration)
    node.watch(.joined) { Mesh.printEvent("joined \($0.name)") }
    node.watch(.down) { Mesh.printEvent("down \($0.name)") }
    let seen = Locked<Set<String>>([])
    node.watch(.keySet) { _, entry in
      guard entry.key == "v" else { return }
      let mark = String(decoding: entry.value.prefix { $0 != UInt8(ascii: " ") }, as: UTF8.self)
      if seen.withLock({ $0.insert(mark).inserted }) { Mesh.printEvent("has \(mark)") }
    }
    Mesh.printEvent("ready \(name) \(node.address)")
    var writeCount = 0
    while let line = readLine() {
      let words = line.split(separator: " ").map(String.init)
      switch (words.first, words.count) {
      case ("join", 2): join(node, to: words[1]) { _ in }
      case ("set", 2):
        writeCount += 1
        try node.set("v", "\(words[1]) \(writeCount)")
      case ("fill", 2): try fill(node, count: UInt(words[1]) ?? 0)
      case ("fetch", 3):
        join(node, to: words[1]) { owner in
          // Keys arrive in the order in which they were set.
          while node.entry(of: "key-\(words[2])", member: owner) == nil {
            try await Task.sleep(for: .microseconds(200))
          }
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
