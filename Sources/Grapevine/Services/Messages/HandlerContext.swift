import GrapevineCore
import GrapevineRequests

/// Says what a task is doing for a server, so that its own calls can't block that work.
final class HandlerContext: Sendable {
  enum Work {
    case answer(Job)
    case unload(shard: Int)
  }

  /// The work of the current task, or of the task that created it.
  @TaskLocal static var current: HandlerContext?

  private let work: Work
  private let responder: Responder

  init(_ work: Work, of responder: Responder) { (self.work, self.responder) = (work, responder) }

  /// The request that the task answers, while its caller still waits.
  var awaitedJob: Job? {
    job.flatMap { job in responder.read { $0.isAwaited(job.number) } ? job : nil }
  }

  var job: Job? { if case .answer(let job) = work { job } else { nil } }

  /// The depth of the task's questions about keys.
  var nextDepth: UInt8 { job == nil ? ShardRequest.unloadDepth : awaitedJob?.nextDepth ?? 0 }

  /// The requests that wait for the current task's calls while they have their keys' turns.
  var chain: CallChain? {
    withUnsafeCurrentTask { $0?.unownedTaskExecutor } == nil ? nil : job?.chain
  }

  /// Returns the executor preference that marks a handler's task, if it has turns to lend.
  ///
  /// The handler waits for its child tasks, but maybe not for a new `Task`. Both inherit task-local
  /// values, but only child tasks inherit this preference.
  static func marker(for job: Job) -> (any TaskExecutor)? {
    job.hasTurns ? globalConcurrentExecutor : nil
  }

  /// Lets the node leave without waiting for the handler.
  func abandon() {
    if let job { responder.update { $0.abandon(job.number, now: $1) } }
  }

  /// Counts the calls that the task waits for.
  func changeCallCount(by difference: Int, isAboutKey: Bool = false) {
    responder.update { server, now in
      switch work {
      case .answer(let job): server.changeCallCount(of: job.number, by: difference, now: now)
      case .unload(let shard):
        if isAboutKey { server.changeUnloadCallCount(ofShard: shard, by: difference) }
      }
    }
  }
}
