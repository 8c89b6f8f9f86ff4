internal import EvalScenarios
internal import Glibc
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineTransport

/// A cluster of any system, with one child process per member.
///
/// Each process prints one line per event: a timestamp followed by words, such as
/// `ready NAME ADDRESS` or `down NAME`.
final class Mesh {
  struct Member {
    let name: String
    let address: String
    let program: ChildProgram
  }

  /// Starts process `number`, which joins `seed` unless it is the first process.
  typealias Launcher = (_ number: Int, _ seed: String?) throws -> ChildProgram

  private(set) var members: [Member] = []
  private var killedNames: Set<String> = []
  private let launch: Launcher

  private static let timeout = Duration.seconds(60)

  /// The wall-clock time, in microseconds since 1970.
  ///
  /// This is the only clock that this process and the Erlang nodes have in common.
  static var now: Int { Int(WallClock.microsecondsSince1970()) }

  init(_ launch: @escaping Launcher) {
    self.launch = launch
  }

  /// Prints an event in a member's process.
  static func printEvent(_ text: String) { StandardOutput.write("\(now) \(text)\n") }

  /// Starts one process, and waits until it is ready.
  @discardableResult
  func start(joining seed: String?) throws -> Member {
    let program = try launch(members.count + killedNames.count + 1, seed)
    let words = try wait(for: "ready", in: program, after: 0).words
    let member = Member(name: words[1], address: words[2], program: program)
    members.append(member)
    return member
  }

  /// Removes a member that the caller is about to end.
  func remove(_ index: Int) -> Member {
    killedNames.insert(members[index].name)
    return members.remove(at: index)
  }

  /// Starts processes until there are `count`, and waits until the cluster is idle.
  func grow(to count: Int) throws {
    while members.count < count {
      let name = try start(joining: members.first?.address).name
      for other in members.dropLast() {
        try wait(for: "joined \(name)", in: other.program, after: 0)
      }
    }
    // Wait longer than `lockGrace`, and long enough for observers to connect.
    MachineClock.sleep(.seconds(3))
  }

  /// Sends a fatal signal to a member, and waits until all others report it as down.
  ///
  /// - Returns: The time of the signal, and the milliseconds until the last report.
  func kill(_ index: Int, with signal: CInt) throws -> (at: Int, known: Double) {
    let victim = remove(index)
    let begin = Self.now
    victim.program.send(signal)
    // Don't poll yet: reading the output would take processor time away from the members.
    MachineClock.sleep(.seconds(1))
    let times = try members.map {
      try wait(for: "down \(victim.name)", in: $0.program, after: begin).time
    }
    victim.program.kill()
    return (begin, Double((times.max() ?? begin) - begin) / 1_000)
  }

  /// Waits until a member has become leader after `time`, and returns the latest leader and its
  /// start time.
  func waitForLeader(after time: Int = 0) throws -> (index: Int, since: Int) {
    try Self.poll("a leader") {
      members.indices.compactMap { index in
        Self.lines(of: members[index].program, "leads", after: time).last.map { (index, $0.time) }
      }
      .max { $0.1 < $1.1 }
    }
  }

  /// The number of times that a member has reported a running member as down.
  var falseDownCount: Int {
    members.flatMap { Self.lines(of: $0.program, "down", after: 0) }
      .count { !killedNames.contains($0.words[1]) }
  }

  @discardableResult
  func wait(for text: String, in program: ChildProgram, after time: Int) throws -> Line {
    try Self.poll("“\(text)” from a process, which printed: \(program.lines.suffix(3))") {
      Self.lines(of: program, text, after: time).first
    }
  }

  static func poll<Value>(_ description: @autoclosure () -> String, _ check: () -> Value?) throws
    -> Value
  {
    let deadline = MachineClock.now + Self.timeout
    while MachineClock.now < deadline {
      if let value = check() { return value }
      MachineClock.sleep(.milliseconds(20))
    }
    throw CommandError("waited \(Self.timeout.text) in vain for \(description())")
  }

  typealias Line = (time: Int, words: [String])

  /// Returns the events since `time` that begin with the words of `text`.
  static func lines(of program: ChildProgram, _ text: String, after time: Int) -> [Line] {
    let start = text.split(separator: " ")
    // Skip the last line, which may be incomplete.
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
