import Glibc
import GrapevineTransport
public import Testing

/// A trait that runs CPU-heavy tests on dedicated low-priority threads.
///
/// The shared pool has only one thread per processor, so these tests would otherwise delay the
/// tests that wait for sockets and timers.
public struct Computing: SuiteTrait, TestTrait, TestScoping {
  /// The trait also applies to nested suites and their tests.
  public let isRecursive = true

  /// Runs a test case on a low-priority thread.
  public func provideScope(
    for test: Test,
    testCase: Test.Case?,
    performing body: @concurrent @Sendable () async throws -> Void
  ) async throws {
    guard testCase != nil else { return try await body() }
    try await withTaskExecutorPreference(LowPriorityExecutor.shared) { try await body() }
  }
}

extension Trait where Self == Computing {
  /// Runs the tests on dedicated low-priority threads.
  public static var computing: Computing { Computing() }
}

/// A task executor with two low-priority threads.
private final class LowPriorityExecutor: TaskExecutor {
  static let shared = LowPriorityExecutor()

  private static let count = 2
  /// The threads' nice value; 19 is the lowest priority.
  private static let niceness: CInt = 10

  private let jobs = Locked<[UnownedJob]>([])

  private init() {
    for _ in 0..<Self.count {
      do {
        try NativeThread.start(name: "computing") { LowPriorityExecutor.shared.run() }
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
    setpriority(__priority_which_t(PRIO_PROCESS.rawValue), 0, Self.niceness)
    while true {
      let job = jobs.wait { $0.isEmpty ? nil : $0.removeFirst() }
      job.runSynchronously(on: asUnownedTaskExecutor())
    }
  }
}
