internal import Grapevine
internal import GrapevineCommandLine
internal import GrapevineCore

/// One thing that a node of one's own has to say, for people or for programs.
struct SessionLine: Sendable {
  /// What happened, in one word; the same in both languages.
  let verb: String
  /// To whom, and how.
  let text: String
  /// The same for programs.
  let fields: JSON
  /// Lines that belong below it.
  var more: [String] = []

  init(_ verb: String, _ text: String, _ fields: JSON) {
    (self.verb, self.text, self.fields) = (verb, text, fields)
  }

  /// The line as it is printed, so many seconds after the start.
  func rendered(after time: Duration, isJSON: Bool) -> String {
    let seconds = Self.rounded(max(.zero, time))
    let head: JSON = ["time": seconds, "event": verb]
    guard !isJSON else {
      return head.adding(fields).withCommonFields(event: verb).printableLine + "\n"
    }
    let word = Self.word(for: verb)
    let below = more.map { String(repeating: " ", count: 22) + $0 + "\n" }
    return "\(seconds.fixed(3).aligned(to: 9))  \(word.padded(to: 9))  \(text)\n" + below.joined()
  }

  /// The event as text shows it; people should not overlook those in capitals.
  static func word(for event: String) -> String {
    ["down", "conflict", "warning"].contains(event) ? event.uppercased() : event
  }
}

extension SessionLine {
  /// What a watcher was told, with what its node knows of the member now.
  init(_ event: Event, at node: Node) {
    let id = event.member
    let (name, fields) = (ByteText.word(id.name), id.fields)
    lazy var address = node.member(named: id.name)?.address
    lazy var place = address.map { " at \($0)" } ?? ""
    lazy var located = address.map { fields.adding(["address": "\($0)"]) } ?? fields
    switch event {
    case .joined: self.init("joined", name + place, located)
    case .leaving: self.init("leaving", "\(name) is about to leave", fields)
    case .left: self.init("left", name, fields)
    case .down:
      let silence = node.metrics.peers.first { $0.id == id }?.silence
      let heard = silence.map { ", last heard \($0.seconds.fixed(1)) s ago" } ?? ""
      let way = node.detection(of: id)
      let fields = fields.adding(["silence": silence.map(Self.rounded), "by": way?.rawValue])
      self.init("down", name + (way == .exit ? ", its process has ended" : heard), fields)
    case .up: self.init("up", "\(name) is live again", fields)
    case .expired: self.init("expired", "\(name) is no longer listed", fields)
    case .replaced(let old, by: _):
      let fields = located.adding(["former_generation": old.generation])
      self.init("restarted", "\(name)\(place), a new instance", fields)
    case .keySet(_, let entry): self.init("set", entry, of: id)
    case .keyDeleted(_, let key, let version): self.init(deleted: key, version: version, of: id)
    case .nameConflict(_, let rival, let address):
      let fields = rival.fields.adding(["address": "\(address)"])
      self.init("conflict", "another live process at \(address) has the name \(name)", fields)
    }
  }

  /// An entry whose value is shown up to a limit.
  init(_ verb: String, _ entry: Entry, of id: MemberID, limit: Int = 100) {
    let value = ByteText.shown(entry.value, limit: limit)
    let text = "\(ByteText.word(id.name))  \(ByteText.word(entry.key)) = \(value)"
    self.init(verb, text, id.fields.adding(entry.fields))
  }

  init(deleted key: String, version: Version, of id: MemberID) {
    let fields = id.fields.adding(["key": key, "version": version])
    self.init("deleted", "\(ByteText.word(id.name))  \(ByteText.word(key))", fields)
  }

  init(error: any Error) { self.init("error", "\(error)", ["error": "\(error)"]) }

  /// Why addresses could not be joined, between other things to say.
  init(_ verb: String, _ failures: [AddressFailure], first: [String] = [], last: [String] = []) {
    let reasons = failures.map { "\($0)" }
    self.init(verb, (first + reasons + last).joined(separator: "; "), ["failures": reasons])
  }

  /// Seconds with three digits.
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
  /// A value that is UTF-8 is given as text, any other in base 64.
  var fields: JSON {
    let text = String(validating: self, as: UTF8.self)
    let name = text == nil ? "base64" : "value"
    return [name: text ?? Base64.text(of: self)]
  }
}
