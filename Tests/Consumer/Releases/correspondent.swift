// One of two nodes, of different releases, that broadcast, send and ask each other.
//
//   OLD/Correspondent first | NEW/Correspondent second
import Glibc

#if TRACED
  @testable import Grapevine
  @testable import GrapevineCore

  /// Adds a trace context to each call, which the older release must ignore.
  struct FixedContext: CallTracer, CallSpan {
    func startSpan(_: CallMessage.Kind, on _: String, to _: CallDestination) -> (
      span: any CallSpan, context: [UInt8]
    ) {
      (self, Array("trace\07\0".utf8))
    }
    func trace(_: IncomingCall, _ handler: nonisolated(nonsending) () async -> CallResponse) async
      -> CallResponse
    {
      await handler()
    }
    func end(failure: (any Error)?) {}
  }
#else
  import Grapevine
#endif

let isFirst = CommandLine.arguments.last == "first"
let (name, other) = isFirst ? ("first", "second") : ("second", "first")
var configuration = Node.Configuration()
configuration.name = name
configuration.bind = "127.0.0.1:0"
#if TRACED
  configuration.callTracer = FixedContext()
#endif
let node = try Node(configuration)
let (broadcasts, letters) = (try node.messages("from \(other)"), try node.messages("letter"))
try node.answer("echo") { $0.payload }
if isFirst {
  print(node.address)
  fflush(nil)
} else {
  try await node.join([readLine() ?? ""])
}
try await node.waitForSize(2)

let texts = (0..<100).map { "message \($0)" } + [String(repeating: "0123456789", count: 100_000)]

func expectAll(in messages: Node.Messages) async {
  var received: [String] = []
  for await case .message(let message) in messages.prefix(texts.count) {
    received.append(message.text)
  }
  precondition(received == texts, "the node got other messages than were sent")
}

async let hasBroadcasts: Void = expectAll(in: broadcasts)
async let hasLetters: Void = expectAll(in: letters)
for text in texts {
  try node.broadcast("from \(name)", text)
  try await node.send("letter", text, to: other, timeout: .seconds(60))
  let answers = try await node.ask("echo", text, to: .others, timeout: .seconds(60))
  let echoes = await answers.reduce(into: []) { $0.append($1.text) }
  precondition(echoes == [text], "\(answers.unanswered)")
}
_ = await (hasBroadcasts, hasLetters)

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
