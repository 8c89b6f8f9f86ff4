internal import EvalScenarios
internal import Glibc
internal import GrapevineCommandLine
internal import GrapevineCore

/// A cluster with one process for each member, of Grapevine or of Erlang.
///
/// Each process prints lines of a time and words: `ready NAME ADDRESS`, `joined NAME`, `down NAME`.
final class Mesh {
  struct Member {
    let name: String
    let address: String
    let program: ChildProgram
  }

  /// Starts the process with this number, which joins an address unless it is the first.
  typealias Launcher = (_ number: Int, _ seed: String?) throws -> ChildProgram

  private(set) var members: [Member] = []
  private var ended: Set<String> = []
  private let launch: Launcher

  private static let patience = Duration.seconds(60)

  /// Microseconds since 1970: Erlang has no other clock that processes share.
  static var now: Int {
    var time = timespec()
    clock_gettime(CLOCK_REALTIME, &time)
    return time.tv_sec * 1_000_000 + time.tv_nsec / 1_000
  }

  init(_ launch: @escaping Launcher) {
    self.launch = launch
  }

  /// Starts processes until there are `count`, and waits until the cluster is idle.
  func fill(to count: Int) throws {
    while members.count < count {
      let program = try launch(members.count + ended.count + 1, members.first?.address)
      let words = try wait(for: "ready", in: program, after: 0).words
      let member = Member(name: words[1], address: words[2], program: program)
      for other in members { try wait(for: "joined \(member.name)", in: other.program, after: 0) }
      members.append(member)
    }
    // Longer than `lockGrace`, and than observers take to connect.
    MachineClock.sleep(.seconds(3))
  }

  /// Sends a member a signal that ends it; returns when that was, and the milliseconds until all
  /// others reported it.
  func end(_ index: Int, by signal: CInt) throws -> (at: Int, known: Double) {
    let victim = members.remove(at: index)
    ended.insert(victim.name)
    let begin = Self.now
    victim.program.send(signal)
    // Reading what they print would take the processors from them.
    MachineClock.sleep(.seconds(1))
    let times = try members.map {
      try wait(for: "down \(victim.name)", in: $0.program, after: begin).time
    }
    victim.program.kill()
    return (begin, Double((times.max() ?? begin) - begin) / 1_000)
  }

  /// The member that began to lead last, and when; it waits for one that began after `time`.
  func leader(after time: Int = 0) throws -> (index: Int, since: Int) {
    try poll("a leader") {
      members.indices.compactMap { index in
        Self.lines(of: members[index].program, "leads", after: time).last.map { (index, $0.time) }
      }
      .max { $0.1 < $1.1 }
    }
  }

  /// How often the members have reported a running one as down.
  var falseDownCount: Int {
    members.flatMap { Self.lines(of: $0.program, "down", after: 0) }
      .count { !ended.contains($0.words[1]) }
  }

  @discardableResult
  func wait(for text: String, in program: ChildProgram, after time: Int) throws -> Line {
    try poll("“\(text)” from a process, which printed: \(program.lines.suffix(3))") {
      Self.lines(of: program, text, after: time).first
    }
  }

  private func poll<Value>(_ what: @autoclosure () -> String, _ look: () -> Value?) throws -> Value
  {
    let deadline = MachineClock.now + Self.patience
    while MachineClock.now < deadline {
      if let value = look() { return value }
      MachineClock.sleep(.milliseconds(20))
    }
    throw CommandError("waited \(Self.patience.text) in vain for \(what())")
  }

  typealias Line = (time: Int, words: [String])

  private static func lines(of program: ChildProgram, _ text: String, after time: Int) -> [Line] {
    let start = text.split(separator: " ")
    // The last line may be incomplete.
    return program.output.split(separator: "\n", omittingEmptySubsequences: false).dropLast()
      .compactMap { line in
        let words = line.split(separator: " ")
        guard let printed = words.first.flatMap({ Int($0) }), printed >= time,
          words.dropFirst().starts(with: start)
        else { return nil }
        return (printed, words.dropFirst().map(String.init))
      }
  }
}
