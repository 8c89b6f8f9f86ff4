internal import EvalScenarios
internal import GrapevineCommandLine

/// Counts instructions and allocations by running this program again, under callgrind.
///
/// A benchmark runs in two processes, one of which does the operation a known number of times more;
/// the difference is what the operations cost, and nothing else. What that one allocated is told by
/// itself: in a new process, memory is where it was the last time, and so arrays, which grow into
/// whatever lies unused behind them, do so at the same operation.
struct Callgrind: ~Copyable {
  private let valgrind: String
  private let folder: TemporaryFolder
  private var program: String { "\(folder.path)/eval" }

  /// Makes the program that is run, with the valgrind at a path.
  init(valgrind: String) throws {
    let folder = try TemporaryFolder()
    let image = try readBytes("/proc/self/exe")
    try OutputFile(path: "\(folder.path)/eval", mode: 0o700).write(Callgrind.withoutSections(image))
    self.valgrind = valgrind
    self.folder = folder
  }

  /// A program without the table by which its symbols are found: not all releases of valgrind can
  /// read what compilers write there, and counting needs none of it.
  static func withoutSections(_ image: [UInt8]) -> [UInt8] {
    var image = image
    // In the ELF header: where the table lies, and the number of its rows and of the one with
    // names.
    for offset in [0x28..<0x30, 0x3C..<0x40].joined() { image[offset] = 0 }
    return image
  }

  /// Counts what one operation costs.
  func count(_ benchmark: Benchmark, into figures: inout BenchFigures) throws {
    let count = benchmark.operationCount
    let (without, with) = (try start(benchmark, 0), try start(benchmark, count))
    figures.instructions = Double(try total(with, count) - total(without, 0)) / Double(count)
    guard let made = AllocationCount(in: with.output, of: benchmark.name) else {
      throw CommandError("the allocations of \(benchmark.name) are missing")
    }
    figures.note(made, by: count)
  }

  private func start(_ benchmark: Benchmark, _ operations: Int) throws -> ChildProgram {
    let tool = [valgrind, "--tool=callgrind", "--callgrind-out-file=\(file(operations))"]
    let command = [program, "bench", "--only=\(benchmark.name)", "--operations=\(operations)"]
    // Nothing else of this process's makes a difference; and hashes have one seed.
    let environment = ChildProgram.environment() + ["SWIFT_DETERMINISTIC_HASHING=1"]
    return try ChildProgram(tool + command, environment: environment)
  }

  private func file(_ operations: Int) -> String { "\(folder.path)/\(operations).counts" }

  /// Waits for callgrind, and reads the instructions that it has counted.
  private func total(_ child: ChildProgram, _ operations: Int) throws -> Int {
    let status = child.wait()
    guard status == 0 else {
      let last = child.lines.suffix(3).joined(separator: "; ")
      throw CommandError("callgrind ended with status \(status): \(last)")
    }
    if let total = Callgrind.total(try readFile(file(operations))) { return total }
    throw CommandError("callgrind left no totals in \(file(operations))")
  }

  /// The number of the last line that has totals.
  static func total(_ text: String) -> Int? {
    text.utf8.split(separator: UInt8(ascii: "\n"))
      .last { $0.starts(with: "totals: ".utf8) }
      .flatMap { Int(String($0.dropFirst(8)) ?? "") }
  }
}
