import Glibc
import Grapevine
import GrapevineEtcd

// A worker of the chaos test: Worker HOST SEEDS KEYS ENDPOINTS, with commas in the lists. Without
// endpoints it uses the built-in store. It prints `holds TIME KEY EPOCH` for each step of guarded
// work, and `settled TIME` while it sees all workers, and every key at its owner.

/// Nanoseconds on a clock that all processes share.
func now() -> Int {
  var time = timespec()
  clock_gettime(CLOCK_MONOTONIC, &time)
  return time.tv_sec * 1_000_000_000 + time.tv_nsec
}

/// Writes a line unbuffered, because SIGKILL would discard a buffer.
func report(_ line: String) { write(STDOUT_FILENO, line + "\n", line.utf8.count + 1) }

func makeStore(_ endpoints: [String]) async throws -> EtcdLockStore? {
  guard !endpoints.isEmpty else { return nil }
  var configuration = EtcdLockStore.Configuration(endpoints: endpoints, prefix: "locks")
  guard getenv("DEFAULT_TIMES") == nil else { return try await EtcdLockStore(configuration) }
  configuration.leaseDuration = .seconds(4)
  configuration.lossMargin = .milliseconds(500)
  configuration.requestTimeout = .milliseconds(1_750)
  configuration.connectTimeout = .seconds(3_600)
  return try await EtcdLockStore(configuration)
}

@Sendable func work(under lock: OwnershipLock) async {
  while !Task.isCancelled {
    // The lock was held before this time and after it, wherever the process is paused.
    let time = now()
    guard lock.isHeld else { return }
    report("holds \(time) \(lock.key) \(lock.epoch)")
    try? await Task.sleep(for: .milliseconds(100))
  }
}

let lists = CommandLine.arguments.map { $0.split(separator: ",").map(String.init) }
let (host, seeds, keys) = (lists[1][0], lists[2], lists[3])
let store = try await makeStore(lists[4])

var configuration = Node.Configuration()
configuration.name = host
// Without etcd, a partition must give two holders, to show that the tests notice them.
configuration.gossip.minorityWait = .zero
configuration.bind = host + ":7000"
configuration.seedAddresses = seeds
configuration.seedInterval = .seconds(1)
configuration.gossip.interval = .milliseconds(300)
let node = try Node(configuration)
// The role change applies even if a partition keeps the others from confirming it.
try? await node.changeShardState(to: .participant)

try await node.withLocks(
  prefix: "ring",
  placement: node.attach(try HashRing<Peer>(tokensPerNode: 16)),
  evenly: keys,
  drain: .seconds(1),
  store: store
) { ring in
  Task {
    while true {
      let isAtOwners = keys.allSatisfy { ring.holder(of: $0)?.id == ring.owner(of: $0)?.id }
      let share = keys.count / seeds.count
      if isAtOwners, ring.memberIDs.count == seeds.count, ring.heldKeys.count >= share {
        report("settled \(now())")
      }
      try await Task.sleep(for: .milliseconds(500))
    }
  }
  try await ring.serve(keys) { await work(under: $0) }
}
