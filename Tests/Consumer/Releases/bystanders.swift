// Twelve nodes of version 0.1.0, among which messengers.swift sends. It prints an address to
// join, and when the four messengers have left, what the nodes saw.
import Glibc
import Grapevine

var configuration = Node.Configuration()
configuration.bind = "127.0.0.1:0"
configuration.loop = try Node.Loop()
let nodes = try (0..<12).map { _ in try Node(configuration) }
for node in nodes.dropFirst() { try await node.join([nodes[0].address.description]) }
let events = nodes[0].events()
print(nodes[0].address)
fflush(nil)

var (leftCount, keyCount) = (0, 0)
for await case .event(let event) in events {
  if case .keySet = event { keyCount += 1 }
  if case .left = event { leftCount += 1 }
  if leftCount == 4 { break }
}
// The last to leave has yet to get an acknowledgement.
try await Task.sleep(for: .seconds(2))
keyCount += nodes.flatMap(\.members).flatMap(\.allEntries).count
let forwarded = nodes.reduce(0) { $0 + $1.counters.pushPacketsOut }
let malformed = nodes.reduce(0) { $0 + $1.counters.drops[.malformed] }
print(
  "old nodes forwarded \(forwarded) packets, found \(malformed) malformed, showed \(keyCount) keys"
)
exit(forwarded > 5_000 && malformed == 0 && keyCount == 0 ? 0 : 1)
