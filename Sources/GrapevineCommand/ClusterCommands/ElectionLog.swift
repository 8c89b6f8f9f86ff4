internal import Grapevine
internal import GrapevineCommandLine

/// Writes the events of `grapevine lead`, the node's warnings, and its records on the election.
///
/// They go to standard error, because standard output belongs to the job.
struct ElectionLog: Sendable {
  let election: String
  let isJSON: Bool

  func report(_ event: String, _ text: String, _ fields: JSON) {
    Diagnostics.write(line(event, text, fields), as: event == "warning" ? .warning : .info)
  }

  func warn(about message: String, _ fields: JSON) {
    report("warning", "warning: \(message)", fields.adding(["message": message]))
  }

  /// Renders a record, or returns nil if it is routine and has no bearing on the election.
  func line(for record: LogRecord) -> String? {
    // A minority concerns all rings, so its records name none.
    let isAboutElection =
      record.fields.contains { $0.name == "ring" || $0.name == "election" }
      || record.message.hasPrefix("enough members")
    guard isAboutElection || record.needsAttention else { return nil }
    let heading = record.level > .info ? "\(record.level): " : ""
    return line("\(record.level)", heading + record.text, record.json)
  }

  private func line(_ event: String, _ text: String, _ fields: JSON) -> String {
    guard isJSON else { return "grapevine lead \(ByteText.word(election)): \(text)\n" }
    return fields.adding(["election": election]).withCommonFields(event: event).line + "\n"
  }
}

extension ElectionLog: LogSink {
  func log(_ record: LogRecord) {
    if let line = line(for: record) { Diagnostics.write(line, as: record.level) }
  }
}
