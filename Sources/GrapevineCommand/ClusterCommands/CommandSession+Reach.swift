internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

extension CommandSession {
  /// `grapevine reach`: prints whether a member responds by packet, by stream and through relays.
  func reach(_ name: String) async throws -> CInt {
    let member = try member(named: name)
    let result = try await node.reachability(of: name, timeout: options.timeout)
    func text(_ time: Duration?) -> String {
      time.map { "yes, in \($0.milliseconds.fixed(1))ms" } ?? "no answer"
    }
    let relays = result.relays.map { relay in
      [
        "through \(ByteText.word(relay.name))",
        result.reachedBy.contains(relay) ? "yes" : "no answer",
      ]
    }
    let fields = result.id.fields.adding([
      "address": "\(member.address)", "packetMilliseconds": result.packets?.milliseconds,
      "streamMilliseconds": result.stream?.milliseconds, "relays": result.relays.map(\.name),
      "reachedBy": result.reachedBy.map(\.name),
    ])
    var line = SessionLine("reach", "\(ByteText.word(name)) at \(member.address)", fields)
    let rows = [["by packet", text(result.packets)], ["by stream", text(result.stream)]] + relays
    line.details = TextTable.lines(rows, alignLeft: true)
    try print(line)
    return result.isFull ? 0 : 1
  }
}
