// A process of TracingTests: `TracedNode NAME SEED`. It ends when its standard input does.
import Foundation
import Grapevine
import GrapevineTracing
import InMemoryTracing
import Tracing

Thread.detachNewThread {
  while readLine() != nil {}
  exit(0)
}

let makeID: @Sendable () -> String = { UUID().uuidString }
let tracer = InMemoryTracer(idGenerator: .init(nextTraceID: makeID, nextSpanID: makeID))
var configuration = Node.Configuration(name: CommandLine.arguments[1], bind: "127.0.0.1:0")
configuration.tracer = tracer
let node = try Node(configuration)
try node.receive("save") { _ in tracer.withSpan("write") { _ in } }
try node.answer("spans") { _ in
  tracer.finishedSpans
    .map { "\($0.traceID),\($0.parentSpanID ?? ""),\($0.spanID),\(node.name): \($0.operationName)" }
    .joined(separator: "\n")
}
try await node.join([CommandLine.arguments[2]])
try await node.waitForSize(3)
if node.name == "shop" {
  try await node.serve(ClusterQuestion<Int, Int>("carts").sharded(into: 4)) { _ in
  } answer: { _, cart, count in
    try await node.send("save", cart, to: "store")
    return count
  }
}
for await _ in node.events() {}
