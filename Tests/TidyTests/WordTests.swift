import TestSupport
import Testing

/// A file that is exempt from a rule, and the reason.
private struct Exception: Sendable {
  let file: String
  let reason: String
}

@Suite(.computing) struct `No source file` {
  @Test(arguments: ["FIX" + "ME", "TO" + "DO", "XX" + "X", "HA" + "CK"])
  func `contains a marker for unfinished work`(word: String) {
    let scripts =
      [".ci/run", "Package.swift"].compactMap { SourceTree.file($0) }
      + SourceTree.files(under: ".ci") { $0.hasSuffix(".sh") }
    for file in SourceTree.swiftFiles + SourceTree.pages + scripts {
      expectNone(file.places(in: file.lines) { $0.hasWord(word) })
    }
  }

  @Test(arguments: ["fatalError(", "unsafeBitCast(", "nonisolated(unsafe)"])
  func `uses a construct that traps or bypasses the compiler's checks`(word: String) {
    let exceptions = [
      Exception(file: "Mutation.swift", reason: "its variable is in no build that is used")
    ]
    for file in shipped where !exceptions.contains(where: { $0.file == file.name }) {
      expectNone(file.places { $0.hasWord(word) })
    }
  }

  @Test func `declares an unchecked Sendable conformance`() {
    let exceptions = [
      Exception(file: "Locked.swift", reason: "a pthread mutex guards its one value"),
      Exception(file: "EventLoop.swift", reason: "its state belongs to the loop's thread"),
    ]
    for file in shipped where !exceptions.contains(where: { $0.file == file.name }) {
      expectNone(file.places { $0.hasWord("@unchecked") })
    }
  }

  @Test func `reads errno outside the system call wrappers`() {
    let exceptions = [
      Exception(file: "System.swift", reason: "it wraps every call of the transport"),
      Exception(file: "Files.swift", reason: "programs use files, the transport does not"),
      Exception(file: "ChildProgram.swift", reason: "eval runs programs, the transport does not"),
      Exception(file: "ChildCommand.swift", reason: "so does the command grapevine"),
      Exception(file: "File.swift", reason: "it wraps the command's blocking calls"),
      Exception(file: "UnixAddress.swift", reason: "only the command has Unix sockets"),
      Exception(file: "PlainSocket.swift", reason: "the transport is compared with it"),
    ]
    for file in shipped where !exceptions.contains(where: { $0.file == file.name }) {
      expectNone(file.places { $0.hasWord("errno") })
    }
  }

  private var shipped: [SourceFile] {
    SourceTree.swiftFiles(under: "Sources", "eval")
  }
}

/// A seed must give the same run in every process, so no code may use per-process randomness.
@Suite(.computing) struct `Core and Simulation` {
  private var files: [SourceFile] {
    SourceTree.swiftFiles(
      under: "Sources/GrapevineCore",
      "Sources/GrapevineHandOver",
      "Sources/GrapevineMaps",
      "Sources/GrapevineRequests",
      "Sources/GrapevineSharding",
      "Sources/GrapevineSimulation",
      "eval/Trials"
    )
  }

  @Test(arguments: [
    ".hashValue", ".shuffled(", ".shuffle(using", ".shuffle()", ".randomElement(", ".random(in",
    "SystemRandomNumberGenerator", "ContinuousClock", "SuspendingClock", "Task", "print(",
  ])
  func `don't use system randomness, hash values, real clocks, tasks or printing`(word: String) {
    for file in files {
      expectNone(file.places { $0.hasWord(word) })
    }
  }

  @Test(arguments: [".values", ".keys"])
  func `don't use a dictionary's keys or values collection`(word: String) {
    for file in files {
      // A subscript after the name indicates an array that happens to have that name.
      expectNone(file.places { $0.hasWord(word) && !$0.contains(word + "[") })
    }
  }

  /// Dictionaries and sets are recognized by their declared type.
  ///
  /// A name is skipped if it is also declared somewhere with another type.
  @Test func `don't loop over a dictionary or set`() {
    let unordered = files.reduce(into: Set<String>()) { $0.formUnion($1.names(declared: true)) }
      .subtracting(files.flatMap { $0.names(declared: false) })
    for file in files {
      let places = file.places { line in
        let words = line.split(separator: " ")
        guard words.contains("for"), let index = words.firstIndex(of: "in"),
          let name = words[(index + 1)...].first?.split(separator: ".").last
        else { return false }
        return unordered.contains(String(name))
      }
      expectNone(places)
    }
  }
}

extension SourceFile {
  /// The names declared in this file with an unordered type, or else those with any other type.
  fileprivate func names(declared isUnordered: Bool) -> [String] {
    codeLines.compactMap { line in
      let words = line.split(separator: " ")
      guard let index = words.firstIndex(where: { $0 == "var" || $0 == "let" }),
        index + 2 < words.count, let type = words[(index + 2)...].first(where: { $0 != "=" })
      else { return nil }
      let rest = words[(index + 2)...].joined(separator: " ")
      let hasKeys = type.hasPrefix("[") && !type.hasPrefix("[(") && type.hasSuffix(":")
      let isSet = ["Set<", "Set(", "Dictionary<"].contains { rest.contains($0) }
      guard (hasKeys || isSet) == isUnordered else { return nil }
      return String(words[index + 1].filter { $0.isLetter || $0.isNumber || $0 == "_" })
    }
  }
}
