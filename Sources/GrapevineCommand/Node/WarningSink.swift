internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

/// Turns the library's warnings and errors into lines of a command.
struct WarningSink: LogSink {
  let minimumLevel: LogLevel = .warning
  let emit: @Sendable (SessionLine) -> Void

  func log(_ record: LogRecord) {
    if record.needsAttention {
      emit(SessionLine(warning: record.text, record.json, level: record.level))
    }
  }
}

extension LogRecord {
  /// The beginnings of the messages that need no action, or repeat a command's own events.
  private static let hidden: [String] = [
    "member is down", "could not join", "two live members", "another process has this name",
    "a handler failed",
  ]

  var needsAttention: Bool { level > .info && !Self.hidden.contains(where: message.hasPrefix) }

  /// The fields, with options in place of the library's settings, and a member's plain name.
  private var details: [(String, String)] {
    fields.filter { $0.name != "ring" && $0.name != "election" }.map { field in
      let end = field.name == "member" ? field.value.lastIndex(of: "#") : nil
      let value = field.value[..<(end ?? field.value.endIndex)]
        .replacing("`advertise`", with: "--advertise")
        .replacing("`gossip.maximumPacketSize`", with: "--packet-size")
        .replacing("`maximumPacketSize`", with: "--packet-size")
        .replacing("gossip.minorityWait", with: "--minority-wait")
      return (field.name, String(value))
    }
  }

  var text: String {
    ([message] + details.map { "\($0): \($1)" }).joined(separator: "; ").printable
  }

  var json: JSON { .object(([("message", message)] + details).map { ($0, .string($1)) }) }
}
