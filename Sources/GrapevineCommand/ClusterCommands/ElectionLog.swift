internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

/// Writes the events of `grapevine lead`, and the node's log records about its election.
///
/// They go to standard error, because standard output belongs to the job.
struct ElectionLog: Sendable {
  let election: String
  let isJSON: Bool

  func report(_ event: String, _ text: String, _ fields: JSON) {
    OutputQueue.standardError.append(line(event, text, fields))
  }

  /// Renders a record, or returns nil if it has no bearing on the election.
  func line(for record: LogRecord) -> String? {
    let details = record.fields.filter { $0.name != "ring" && $0.name != "election" }
      .map { ($0.name, $0.value == "gossip.minorityWait" ? "--minority-wait" : $0.value) }
    // A minority concerns all rings, so its records name none.
    let isAboutMinority = ["most members", "enough members"].contains(
      where: record.message.hasPrefix
    )
    guard details.count < record.fields.count || isAboutMinority else { return nil }
    let heading = (record.level > .info ? "\(record.level): " : "") + record.message
    let text = ([heading] + details.map { "\($0): \($1)" }).joined(separator: "; ")
    let fields = JSON.object(([("message", record.message)] + details).map { ($0, .string($1)) })
    return line("\(record.level)", text.printable, fields)
  }

  private func line(_ event: String, _ text: String, _ fields: JSON) -> String {
    guard isJSON else { return "grapevine lead \(ByteText.word(election)): \(text)\n" }
    return fields.adding(["election": election]).withCommonFields(event: event).printableLine + "\n"
  }
}

extension ElectionLog: LogSink {
  func log(_ record: LogRecord) {
    if let line = line(for: record) { OutputQueue.standardError.append(line) }
  }
}
