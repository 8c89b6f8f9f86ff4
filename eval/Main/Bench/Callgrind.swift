internal import EvalScenarios
internal import GrapevineCommandLine

/// Counts a benchmark's instructions and allocations by running this program under callgrind.
///
/// Each benchmark runs in two processes, and one of them performs a known number of extra
/// operations. The difference is exactly the cost of those operations.
///
/// The process with the extra operations also reports its allocations. They are reproducible: a
/// fresh process has the same heap layout every time, so arrays that grow into adjacent free memory
/// reallocate at the same operation in every run.
struct Callgrind: ~Copyable {
  private let valgrind: String
  private let folder: TemporaryFolder
  private var program: String { "\(folder.path)/eval" }

  /// Keeps `memcpy` from using `rep movsb`, which valgrind counts once for each byte.
  private static let copying: String = "GLIBC_TUNABLES=glibc.cpu.x86_rep_movsb_threshold=0x7fffffff"

  /// Prepares a copy of this executable to run under the valgrind at the given path.
  init(valgrind: String) throws {
    let folder = try TemporaryFolder()
    let image = try readBytes("/proc/self/exe")
    try OutputFile(path: "\(folder.path)/eval", mode: 0o700).write(Callgrind.withoutSections(image))
    self.valgrind = valgrind
    self.folder = folder
  }

  /// Returns an ELF image with its section header table disabled.
  ///
  /// This hides the symbol information, which some valgrind releases can't read. Counting
  /// instructions doesn't need symbols.
  static func withoutSections(_ image: [UInt8]) -> [UInt8] {
    var image = image
    // Zero `e_shoff`, `e_shnum` and `e_shstrndx` in the ELF header.
    for offset in [0x28..<0x30, 0x3C..<0x40].joined() { image[offset] = 0 }
    return image
  }

  /// Measures the instructions and allocations of one operation.
  func count(_ benchmark: Benchmark, into figures: inout BenchFigures) throws {
    let count = benchmark.operationCount
    let (without, with) = (try start(benchmark, 0), try start(benchmark, count))
    figures.instructions =
      Double(try instructionCount(with, count) - instructionCount(without, 0)) / Double(count)
    guard let allocations = AllocationCount(in: with.output, of: benchmark.name) else {
      throw CommandError("the allocations of \(benchmark.name) are missing")
    }
    figures.recordAllocations(allocations, over: count)
  }

  private func start(_ benchmark: Benchmark, _ operations: Int) throws -> ChildProgram {
    let tool = [valgrind, "--tool=callgrind", "--callgrind-out-file=\(outputPath(operations))"]
    // With arguments of equal length, both processes have the same stack alignment.
    let count = "\(operations)".rightAligned(to: 10, with: "0")
    let command = [program, "bench", "--only=\(benchmark.name)", "--operations=\(count)"]
    // Use a minimal environment and a fixed hash seed, so that the counts are reproducible.
    let environment = ChildProgram.environment() + ["SWIFT_DETERMINISTIC_HASHING=1", Self.copying]
    // Debian's valgrind is a shell script, which adds the working directory to that environment.
    let fromRoot = ["/usr/bin/env", "--chdir=/"]
    return try ChildProgram(fromRoot + tool + command, environment: environment)
  }

  private func outputPath(_ operations: Int) -> String { "\(folder.path)/\(operations).counts" }

  /// Waits for callgrind to exit, and returns its instruction count.
  private func instructionCount(_ child: ChildProgram, _ operations: Int) throws -> Int {
    let status = child.wait()
    guard status == 0 else {
      let last = child.lines.suffix(3).joined(separator: "; ")
      throw CommandError("callgrind ended with status \(status): \(last)")
    }
    if let total = Callgrind.parseTotal(try readFile(outputPath(operations))) { return total }
    throw CommandError("callgrind left no totals in \(outputPath(operations))")
  }

  /// Parses the instruction count from the last `totals:` line of callgrind's output.
  static func parseTotal(_ text: String) -> Int? {
    text.utf8.split(separator: UInt8(ascii: "\n"))
      .last { $0.starts(with: "totals: ".utf8) }
      .flatMap { Int(String($0.dropFirst(8)) ?? "") }
  }
}
