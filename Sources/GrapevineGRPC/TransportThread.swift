#if GRPC
  import NIOCore
  import NIOPosix

  /// The thread that carries gossip over gRPC, so that the program's own tasks can't hold it up.
  ///
  /// It runs the outbound connections, and the tasks of gossip calls in both directions.
  final class TransportThread: TaskExecutor {
    static let shared: TransportThread = TransportThread()

    private let group: MultiThreadedEventLoopGroup = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    let loop: any EventLoop

    private init() {
      loop = group.next()
    }

    func enqueue(_ job: consuming ExecutorJob) {
      let job = UnownedJob(job)
      loop.execute { job.runSynchronously(on: self.asUnownedTaskExecutor()) }
    }
  }
#endif
