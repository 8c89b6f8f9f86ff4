internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineCore

/// Checks benchmark results against the per-operation limits recorded by an earlier run.
struct Thresholds: Sendable {
  /// The percentage by which a count may deviate in either direction without being reported.
  static let tolerance = 2.0

  /// The recorded counts, by benchmark name.
  private let limits: JSON

  /// Parses a file written by ``json(_:)``, which may since have been saved by a text editor.
  ///
  /// - Throws: ``CommandError`` if the file is malformed or is from another kind of build.
  init(file: [UInt8]) throws {
    let json = try JSON(text: String(fileContent: file).trimmed)
    guard case .object = json else { throw CommandError("it isn't a JSON object") }
    guard case .string(let build) = json.member("build") else {
      throw CommandError("it has no “build”")
    }
    guard build == Thresholds.build else {
      throw CommandError("it is for “\(build)”, but this build is “\(Thresholds.build)”")
    }
    limits = .object(json.members.filter { $0.name != "build" })
    if let problem = limits.members.compactMap(Thresholds.validationError).first {
      throw CommandError(problem)
    }
  }

  /// Returns a message if one benchmark's recorded counts are invalid, or nil if they are valid.
  private static func validationError(_ name: String, _ counts: JSON) -> String? {
    guard case .object(let members) = counts else { return "“\(name)” isn't an object" }
    for (count, value) in members {
      guard let number = value.asNumber else { return "“\(count)” of “\(name)” isn't a number" }
      if !BenchFigures.countNames.contains(count) {
        return "“\(name)” has an unknown count “\(count)”"
      }
      if number < 0 { return "“\(count)” of “\(name)” is negative" }
    }
    return BenchFigures.countNames.first { counts[$0] == nil }.map { "“\(name)” has no “\($0)”" }
  }
}

extension Thresholds {
  /// The regressions and improvements that exceed the tolerance.
  struct CheckResult: Equatable {
    var failures: [String] = []
    var improvements: [String] = []
  }

  /// Compares benchmark results with their thresholds.
  ///
  /// A missing count is a failure, and so is a threshold for a benchmark that no longer exists.
  /// Timed-only benchmarks are skipped. The check fails if that leaves nothing to compare.
  func check(_ results: [BenchFigures]) -> CheckResult {
    var result = CheckResult()
    for figures in results where figures.isChecked {
      guard limits.member(figures.name) != nil else {
        result.failures.append("\(figures.name) has no threshold: --record writes it")
        continue
      }
      for count in BenchFigures.countNames { compare(count, of: figures, &result) }
    }
    if !results.contains(where: \.isChecked) {
      result.failures.append("nothing was checked: these benchmarks are only timed")
    }
    let checked = Benchmark.all.filter(\.isChecked)
    for limit in limits.members where !checked.contains(where: { $0.name == limit.name }) {
      result.failures.append("\(limit.name) has a threshold, but isn't a checked benchmark")
    }
    return result
  }

  private func compare(_ count: String, of figures: BenchFigures, _ result: inout CheckResult) {
    guard let measured = figures.json[count], let allowed = limits.member(figures.name)?[count]
    else {
      return result.failures.append("\(figures.name): \(count) could not be counted")
    }
    let isMore = measured * 100 > allowed * (100 + Self.tolerance)
    let isLess = Self.roundedUp(measured) * 100 < allowed * (100 - Self.tolerance)
    guard isMore || isLess else { return }
    let share = allowed == 0 ? "" : " (\(((measured / allowed - 1).magnitude * 100).fixed(1)) %)"
    let sentence =
      "\(figures.name): \(NumberText.trimmed(measured, 2)) \(count), "
      + "\(isMore ? "more" : "less")\(share) than \(NumberText.trimmed(allowed, 2))"
    if isMore { result.failures.append(sentence) } else { result.improvements.append(sentence) }
  }

  /// Returns the object that ``init(file:)`` reads.
  static func json(_ results: [BenchFigures]) throws -> JSON {
    try results.filter(\.isChecked).reduce(["build": build]) { all, figures in
      let counts = try BenchFigures.countNames.map { count in
        if let value = figures.json[count] { return (count, roundedUp(value).json) }
        throw CommandError("--record: some counts are missing")
      }
      return all.adding([figures.name: JSON.object(counts)])
    }
  }

  /// Rounds a count upward, keeping two decimal places.
  ///
  /// Further digits are noise from the rest of the process. Rounding upward ensures that a rare
  /// allocation isn't recorded as zero.
  private static func roundedUp(_ value: Double) -> Double { (value * 100).rounded(.up) / 100 }

  /// The build properties that affect the counts, apart from the source and the compiler.
  ///
  /// Calls into a dynamically linked standard library cost extra instructions.
  static let build: String = {
    let maps = (try? readFile("/proc/self/maps")) ?? ""
    let isStatic = !maps.contains("/libswiftCore.so")
    return "\(architecture), \(isStatic ? "static" : "dynamic") standard library"
  }()

  private static var architecture: String {
    #if arch(x86_64)
      "x86_64"
    #elseif arch(arm64)
      "arm64"
    #else
      "other"
    #endif
  }
}
