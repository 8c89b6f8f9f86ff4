internal import GrapevineCommandLine

/// A line between a command and its local node: `!`, a verb, and words in hexadecimal.
///
/// A command sends one request, and gets replies until `exit` or a JSON error. The first word of a
/// request is its ``Style``. Lines without the `!` are instructions, as on standard input.
struct ControlLine: Sendable {
  enum Verb: String, Sendable {
    // Requests.
    case set, delete, reload, leave, broadcast, ask, map, reach, recover, page, values
    // Sent after `values`: the problem of a watcher's command, or an empty word if it has none.
    case problem
    // Replies. `part` continues in the next line, so that no line is long.
    case part, output, diagnostic, exit
    // The number of remote members, which a watcher passes to the node's next instance.
    case members
  }

  /// How the command prints its results.
  enum Style: String, Sendable {
    case terminal, pipe, json
  }

  /// The most bytes of output in one line.
  static let partSize: Int = 1 << 20
  private static let digits: [UInt8] = Array("0123456789abcdef".utf8)

  let verb: Verb
  let words: [Argument]

  init(_ verb: Verb, _ words: [Argument]) {
    (self.verb, self.words) = (verb, words)
  }

  /// Parses a line; returns nil if it is no such line.
  init?(_ line: InputLines.Line) {
    guard case .complete(let bytes) = line, bytes.first == UInt8(ascii: "!") else { return nil }
    let parts = bytes.dropFirst()
      .split(separator: UInt8(ascii: " "), omittingEmptySubsequences: false)
    guard let verb = Verb(rawValue: String(decoding: parts[0], as: UTF8.self)), parts.count > 1
    else { return nil }
    func value(_ digit: UInt8) -> UInt8 { digit & 15 + (digit > UInt8(ascii: "9") ? 9 : 0) }
    let words = parts.dropFirst().map { part in
      let starts = stride(from: part.startIndex, to: part.endIndex - 1, by: 2)
      return Argument(bytes: starts.map { value(part[$0]) << 4 | value(part[$0 + 1]) })
    }
    self.init(verb, words)
  }

  var text: String {
    var bytes = Array("!\(verb.rawValue)".utf8)
    for word in words {
      bytes.append(UInt8(ascii: " "))
      for byte in word.bytes {
        bytes.append(Self.digits[Int(byte >> 4)])
        bytes.append(Self.digits[Int(byte & 15)])
      }
    }
    return String(decoding: bytes, as: UTF8.self) + "\n"
  }
}
