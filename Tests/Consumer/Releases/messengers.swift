// Four of today's nodes join bystanders.swift, whose output is this program's input,
// and send through it.
import Glibc
import Grapevine

var configuration = Node.Configuration()
configuration.bind = "127.0.0.1:0"
// Nearly every way through the tree leads over an old node.
configuration.gossip.pushFanout = 2
let nodes = try (0..<4).map { _ in try Node(configuration) }
let streams = try nodes.map { try $0.messages("t") }
let seed = readLine() ?? ""
for node in nodes {
  try node.answer("q") { $0.payload }
  try await node.join([seed])
}
for node in nodes { try await node.waitForSize(16) }

let texts = (0..<1_000).map { "message \($0)" } + [String(repeating: "0123456789", count: 100_000)]
for text in texts { try nodes[0].broadcast("t", text) }
for stream in streams {
  var received: [String] = []
  for await case .message(let message) in stream.prefix(texts.count) {
    received.append(message.text)
  }
  precondition(received == texts, "a node got other messages than were sent")
}
let resent = nodes[0].messageMetrics.bytesResent
print("new nodes got all \(texts.count) broadcasts; \(resent) bytes were resent")

let answers = try await nodes[1].ask("q", "?", timeout: .seconds(5))
let count = await answers.reduce(0) { count, _ in count + 1 }
precondition(count == 4 && answers.unanswered.count == 12, "\(answers.unanswered)")
for node in nodes { try await node.leave() }
while let line = readLine() { print(line) }
