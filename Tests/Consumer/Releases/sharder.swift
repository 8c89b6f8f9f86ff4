// One of two servers of a sharded service, of different releases, whose handlers ask each other.
//
//   OLD/Sharder first | NEW/Sharder second
//
// The second one fails its first load, and orders its keys. So it sends the optional parts of
// announcements and calls.
import Glibc
import Grapevine
import Synchronization

struct LoadError: Error {}

let isFirst = CommandLine.arguments.last == "first"
let node = try Node(.init(name: isFirst ? "first" : "second", bind: "127.0.0.1:0"))
/// Asks for the name of a key's server, and then for that of the key in the request.
let servers = ClusterQuestion<String, String>("servers").sharded(into: 8)
let mayLoad = Atomic<Bool>(isFirst)
let load: @Sendable (OwnershipLock) async throws -> Void = { _ in
  guard mayLoad.exchange(true, ordering: .relaxed) else { throw LoadError() }
}
let answer: @Sendable ((), String, String) async throws -> String = { _, _, next in
  next.isEmpty ? node.id.name : "\(node.id.name) \(try await node.ask(servers, "", key: next))"
}
if isFirst {
  print(node.address)
  fflush(nil)
} else {
  try await node.join([readLine() ?? ""])
}
let serving = Task {
  try await node.serve(servers, handling: .init(ordersKeys: !isFirst), load: load, answer: answer)
}

var (routes, count): (Set<String>, Int) = ([], 0)
while routes.count < 4 {
  count += 1
  routes.insert(try await node.ask(servers, "inner-\(count)", key: "outer-\(count)"))
  try await Task.sleep(for: .milliseconds(10))
}

// Neither node leaves while the other still needs it.
let events = node.events()
try node.set("done", true)
if isFirst {
  try await node.waitForKeys(["done"], of: "second")
  serving.cancel()
  try await node.leave()
} else {
  for await case .event(.left) in events { break }
  // The leave is known before it is acknowledged, so wait until the first process has ended.
  while readLine() != nil {}
  print("handlers of both releases asked each other, and none of \(count) requests failed")
}
