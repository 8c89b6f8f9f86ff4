// A worker that writes twelve shards to a store which refuses lower epochs: a folder with a file
// for each shard. With OUTSIDER=1 it joins the cluster, but not the ring.
//
//   Fenced FOLDER OWN-ADDRESS OTHER-ADDRESS
import Dispatch
import Glibc
import Grapevine

let arguments = CommandLine.arguments
let shards = (0..<12).map { "shard-\($0)" }

/// Writes the epoch, the time in milliseconds and the name, unless the file has a higher epoch.
func write(_ lock: OwnershipLock, to folder: String, as name: String) {
  let file = open("\(folder)/\(lock.key)", O_RDWR | O_CREAT, 0o600)
  defer { close(file) }
  flock(file, LOCK_EX)
  var bytes = [UInt8](repeating: 0, count: 20)
  let digits = bytes.prefix(max(0, read(file, &bytes, bytes.count))).prefix { $0 != 32 }
  guard lock.epoch >= UInt64(String(decoding: digits, as: UTF8.self)) ?? 0 else { return }
  var now = timeval()
  gettimeofday(&now, nil)
  let line = "\(lock.epoch) \(now.tv_sec * 1_000 + now.tv_usec / 1_000) \(name)\n"
  pwrite(file, line, line.utf8.count, 0)
}

var configuration = Node.Configuration()
configuration.bind = arguments[2] + ":7000"
configuration.name = arguments[2]
configuration.seedAddresses = [arguments[3] + ":7000"]
let node = try Node(configuration)
signal(SIGTERM, SIG_IGN)
let source = DispatchSource.makeSignalSource(signal: SIGTERM)
source.setEventHandler { @Sendable [node] in try? node.announceLeaving() }
source.resume()
try await node.waitForSize(2)
if getenv("OUTSIDER") != nil { try await Task.sleep(for: .seconds(3_600)) }

let placement = node.attach(try HashRing<Peer>(tokensPerNode: 256))
try await node.changeShardState(to: .participant)
try await node.withLocks(prefix: "shards", placement: placement, evenly: shards) { ring in
  try await ring.serve(shards) { [folder = arguments[1], name = arguments[2]] lock in
    while true {
      try lock.check()
      write(lock, to: folder, as: name)
      try await Task.sleep(for: .milliseconds(50))
    }
  }
}
_ = try? await node.leave()
