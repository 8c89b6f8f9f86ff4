internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

extension Visit {
  /// `grapevine reach`: prints whether a member responds by packet, by stream and through relays.
  func reach(_ name: String) async throws -> CInt {
    let member = try member(named: name)
    let found = try await node.reachability(of: name, timeout: options.timeout)
    func text(_ time: Duration?) -> String {
      time.map { "yes, in \($0.milliseconds.fixed(1))ms" } ?? "no answer"
    }
    let relays = found.relays.map { relay in
      [
        "through \(ByteText.word(relay.name))",
        found.reachedBy.contains(relay) ? "yes" : "no answer",
      ]
    }
    let fields = found.id.fields.adding([
      "address": "\(member.address)", "packetMilliseconds": found.packets?.milliseconds,
      "streamMilliseconds": found.stream?.milliseconds, "relays": found.relays.map(\.name),
      "reachedBy": found.reachedBy.map(\.name),
    ])
    var line = SessionLine("reach", "\(ByteText.word(name)) at \(member.address)", fields)
    let rows = [["by packet", text(found.packets)], ["by stream", text(found.stream)]] + relays
    line.more = TextTable.lines(rows, areWords: true)
    try print(line)
    return found.isFull ? 0 : 1
  }
}
