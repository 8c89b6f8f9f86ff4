// A worker like the example ShardWorker, which takes each lock itself.
// With LOCKS=FOLDER it uses a lock store of its own.
import Dispatch
import Glibc
import Grapevine

func microseconds() -> Int {
  var now = timeval()
  gettimeofday(&now, nil)
  return now.tv_sec * 1_000_000 + now.tv_usec
}

/// Locks a file for each key.
///
/// A process's locks end with it, because the baseline may exit before it has called `release`.
struct FolderStore: LockStore {
  private var files: [String: Int32] = [:]

  init(folder: String) {
    for number in 0..<12 {
      files["shard-\(number)"] = open("\(folder)/\(number)", O_CREAT | O_RDWR, 0o600)
    }
  }

  func acquire(_ key: String, onLoss: @escaping @Sendable () -> Void) async throws -> UInt64 {
    while flock(files[key] ?? -1, LOCK_EX | LOCK_NB) != 0 {
      try await Task.sleep(for: .milliseconds(10))
    }
    return UInt64(microseconds())
  }

  func release(_ key: String, epoch: UInt64) { flock(files[key] ?? -1, LOCK_UN) }
}

/// Prints the first and the last time at which the lock was surely held.
func watch(_ lock: OwnershipLock, as name: String) async {
  func say(_ time: Int, _ text: String) {
    print("\(time / 1_000_000).\("\(time)".suffix(6)) \(name) \(text)")
    fflush(nil)
  }
  var last: Int?
  while case let now = microseconds(), lock.isHeld, !Task.isCancelled {
    if last == nil { say(now, "starts \(lock.key) with epoch \(lock.epoch)") }
    last = now
    try? await Task.sleep(for: .milliseconds(5))
  }
  if let last { say(last, "stops \(lock.key)") }
}

var configuration = Node.Configuration()
configuration.bind = CommandLine.arguments[1]
configuration.name = configuration.bind
let node = try Node(configuration)
if CommandLine.arguments.count > 2 { try await node.join(Array(CommandLine.arguments[2...])) }

let work = Task.detached { [node] in
  let store = getenv("LOCKS").map { FolderStore(folder: String(cString: $0)) }
  try await node.withLocks(prefix: "shards", store: store) { ring in
    await withTaskGroup { group in
      for number in 0..<12 {
        group.addTask {
          while let lock = try? await ring.lock("shard-\(number)") {
            try? await lock.perform { [node] in await watch(lock, as: node.id.name) }
          }
        }
      }
    }
  }
}
signal(SIGTERM, SIG_IGN)
let source = DispatchSource.makeSignalSource(signal: SIGTERM)
source.setEventHandler { @Sendable [work] in work.cancel() }
source.resume()
try await work.value
try await node.leave()
