internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

/// One event in a node's output, which can be rendered as text or as JSON.
struct SessionLine: Sendable {
  /// The one-word event name, which is the same in text and JSON.
  let eventName: String
  /// The description for text output.
  let text: String
  /// The fields for JSON output.
  let fields: JSON
  /// Extra lines that text output prints below the first line.
  var details: [String] = []
  /// The priority in the journal.
  private(set) var level: LogLevel

  init(_ eventName: String, _ text: String, _ fields: JSON) {
    (self.eventName, self.text, self.fields) = (eventName, text, fields)
    level =
      switch eventName {
      case "error", "conflict": .error
      case "down", "unhealthy", "failed", "missed", "unreached", "alone": .warning
      default: .info
      }
  }

  init(warning text: String, _ fields: JSON = [:], level: LogLevel = .warning) {
    self.init("warning", text, fields.adding(["warning": text, "level": "\(level)"]))
    self.level = level
  }

  /// Renders the line with `time`, the time since startup, as its timestamp.
  func rendered(after time: Duration, isJSON: Bool) -> String {
    let seconds = Self.rounded(max(.zero, time))
    let head: JSON = ["time": seconds, "event": eventName]
    guard !isJSON else {
      return head.adding(fields).withCommonFields(event: eventName).line + "\n"
    }
    let word = level > .info ? Self.displayName(for: eventName) : eventName
    let detailLines = details.map { String(repeating: " ", count: 22) + $0 + "\n" }
    return "\(seconds.fixed(3).rightAligned(to: 9))  \(word.padded(to: 9))  \(text)\n"
      + detailLines.joined()
  }

  /// Renders the line as the result of a command.
  func rendered(isJSON: Bool) -> String {
    guard isJSON else { return ([text] + details).map { "\($0)\n" }.joined() }
    return fields.withCommonFields(event: eventName).line + "\n"
  }

  /// Returns the event name for text output, in uppercase for events that need attention.
  static func displayName(for event: String) -> String {
    ["down", "conflict", "warning", "unhealthy"].contains(event) ? event.uppercased() : event
  }
}

extension SessionLine {
  /// Creates the line for a member event, adding the node's current information about the member.
  init(_ event: Event, at node: Node) {
    let id = event.member
    let (name, fields) = (ByteText.word(id.name), id.fields)
    lazy var address = node.member(named: id.name)?.address
    lazy var location = address.map { " at \($0)" } ?? ""
    lazy var fieldsWithAddress = address.map { fields.adding(["address": "\($0)"]) } ?? fields
    switch event {
    case .joined: self.init("joined", name + location, fieldsWithAddress)
    case .leaving: self.init("leaving", "\(name) is about to leave", fields)
    case .left: self.init("left", name, fields)
    case .down:
      let silence = node.metrics.peers.first { $0.id == id }?.silence
      let lastHeard = silence.map { ", last heard \($0.seconds.fixed(1)) s ago" } ?? ""
      let detection = node.detection(of: id)
      let fields = fields.adding(["silence": silence.map(Self.rounded), "by": detection?.name])
      let causes: [Detection?: String] = [
        .exit: ", its process has ended", .history: ", since before this node heard of it",
      ]
      self.init("down", name + (causes[detection] ?? lastHeard), fields)
      if detection == .history { level = .info }
    case .up: self.init("up", "\(name) is live again", fields)
    case .expired: self.init("expired", "\(name) is no longer listed", fields)
    case .replaced(let old, by: _):
      let fields = fieldsWithAddress.adding(["former_generation": old.generation])
      self.init("restarted", "\(name)\(location), a new instance", fields)
    case .keySet(_, let entry): self.init("set", entry, of: id)
    case .keyDeleted(_, let key, let version): self.init(deleted: key, version: version, of: id)
    case .nameConflict(_, let otherInstance, let address):
      let fields = otherInstance.fields.adding(["address": "\(address)"])
      self.init("conflict", "another live process at \(address) has the name \(name)", fields)
    }
  }

  /// Creates the line for an entry, truncating its value to `limit` characters in text output.
  init(_ eventName: String, _ entry: Entry, of id: MemberID, limit: Int = 100) {
    let value = ByteText.formatted(entry.value, limit: limit)
    let text = "\(ByteText.word(id.name))  \(ByteText.word(entry.key)) = \(value)"
    self.init(eventName, text, id.fields.adding(entry.fields))
  }

  /// Creates the line for an entry whose value must stay out of the log.
  init(sizeOf entry: Entry, of id: MemberID) {
    let size = entry.value.count
    let text = "\(ByteText.word(id.name))  \(ByteText.word(entry.key)) (\(NumberText.bytes(size)))"
    let fields: JSON = ["key": entry.key, "size": size, "version": entry.version]
    self.init("set", text, id.fields.adding(fields))
  }

  init(deleted key: String, version: Version, of id: MemberID) {
    let fields = id.fields.adding(["key": key, "version": version])
    self.init("deleted", "\(ByteText.word(id.name))  \(ByteText.word(key))", fields)
  }

  init(droppedCount count: Int) {
    self.init("missed", "events dropped because the output fell behind: \(count)", ["count": count])
  }

  init(error: any Error) { self.init("error", "\(error)", ["error": "\(error)"]) }

  /// Creates a line with the remarks in `first`, then the join failures, then the remarks in
  /// `last`.
  init(_ eventName: String, _ failures: [AddressFailure], first: [String] = [], last: [String] = [])
  {
    let reasons = failures.map { "\($0)" }
    self.init(eventName, (first + reasons + last).joined(separator: "; "), ["failures": reasons])
  }

  /// Converts a duration to seconds, truncated to whole milliseconds.
  static func rounded(_ duration: Duration) -> Double {
    Double(duration.nanoseconds / 1_000_000) / 1e3
  }
}

extension MemberID {
  var fields: JSON { ["name": name, "generation": generation] }
}

extension Entry {
  var fields: JSON { (["key": key] as JSON).adding(value.fields).adding(["version": version]) }
}

extension [UInt8] {
  /// The bytes as a `value` field if they are valid UTF-8, or else as a `base64` field.
  var fields: JSON {
    let text = String(validating: self, as: UTF8.self)
    let name = text == nil ? "base64" : "value"
    return [name: text ?? Base64.text(of: self)]
  }
}
