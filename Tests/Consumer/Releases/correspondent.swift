// One of two nodes, of different releases, that broadcast, send and ask each other.
//
//   OLD/Correspondent first | NEW/Correspondent second
import Glibc
import Grapevine

let isFirst = CommandLine.arguments.last == "first"
let (name, other) = isFirst ? ("first", "second") : ("second", "first")
let node = try Node(.init(name: name, bind: "127.0.0.1:0"))
let (news, letter) = (ClusterTopic<String>("news"), ClusterTopic<String>("letter"))
let echo = ClusterQuestion<String, String>("echo")

/// Returns the texts that the other node sends on `topic`.
@MainActor func messages(on topic: ClusterTopic<String>) throws -> AsyncStream<String> {
  let (stream, continuation) = AsyncStream<String>.makeStream()
  try node.receive(topic) { [other] text, sender in
    if sender.name == other { continuation.yield(text) }
  }
  return stream
}

let streams = [try messages(on: news), try messages(on: letter)]
try node.answer(echo) { text, _ in text }
if isFirst {
  print(node.address)
  fflush(nil)
} else {
  try await node.join([readLine() ?? ""])
}
try await node.waitForSize(2)

let texts = (0..<100).map { "message \($0)" } + [String(repeating: "0123456789", count: 100_000)]
for text in texts {
  try node.broadcast(news, text)
  try await node.send(letter, text, to: other, timeout: .seconds(60))
  let answer = try await node.ask(echo, text, to: other, timeout: .seconds(60))
  precondition(answer == text, "the answer differs from the question")
}
for stream in streams {
  let received: [String] = await stream.prefix(texts.count).reduce(into: []) { $0.append($1) }
  precondition(received == texts, "the node got other messages than were sent")
}

// Neither node leaves while the other still needs it.
let events = node.events()
try node.set("done", true)
if isFirst {
  try await node.waitForKeys(["done"], of: other)
  try await node.leave()
} else {
  for await case .event(.left) in events { break }
  // The leave is known before it is acknowledged, so wait until the first process has ended.
  while readLine() != nil {}
  print("both nodes got \(texts.count) broadcasts, sends and answers from each other")
}
