import Glibc
import GrapevineTransport
public import Testing

/// A trait that runs CPU-heavy tests on dedicated threads.
///
/// The shared pool has only one thread per processor, so these tests would otherwise delay the
/// tests that wait for sockets and timers. Beside slow tests, which depend on timing, the threads
/// have a low priority. In a quick run they don't, since a busy machine would starve them.
public struct Computing: SuiteTrait, TestTrait, TestScoping {
  /// The trait also applies to nested suites and their tests.
  public let isRecursive = true

  /// Runs a test case on a dedicated thread.
  public func provideScope(
    for test: Test,
    testCase: Test.Case?,
    performing body: @concurrent @Sendable () async throws -> Void
  ) async throws {
    guard testCase != nil else { return try await body() }
    try await withTaskExecutorPreference(ComputingExecutor.shared) { try await body() }
  }
}

extension Trait where Self == Computing {
  /// Runs the tests on dedicated threads.
  public static var computing: Computing { Computing() }
}

/// A task executor with two threads.
private final class ComputingExecutor: TaskExecutor {
  static let shared = ComputingExecutor()

  private static let count = 2
  /// The threads' nice value; 19 is the lowest priority.
  private static let niceness: CInt = 10

  private let jobs = Locked<[UnownedJob]>([])

  private init() {
    for _ in 0..<Self.count {
      do {
        try NativeThread.start(name: "computing") { ComputingExecutor.shared.run() }
      } catch {
        preconditionFailure("no thread can be started: \(error)")
      }
    }
  }

  func enqueue(_ job: consuming ExecutorJob) {
    let job = UnownedJob(job)
    jobs.withLockNotifying { $0.append(job) }
  }

  private func run() {
    // On Linux, `PRIO_PROCESS` affects only the calling thread.
    if runsSlowTests { setpriority(__priority_which_t(PRIO_PROCESS.rawValue), 0, Self.niceness) }
    while true {
      let job = jobs.wait { $0.isEmpty ? nil : $0.removeFirst() }
      job.runSynchronously(on: asUnownedTaskExecutor())
    }
  }
}
