import Foundation
import Grapevine
import GrapevineTracing
import InMemoryTracing
import Testing
import Tracing

@Suite(.timeLimit(.minutes(3))) struct TracingTests {
  private struct OutOfStock: Error {}

  private let tracer: InMemoryTracer = InMemoryTracer()

  private func makeNode(_ name: String, isTraced: Bool = true) throws -> Node {
    var configuration = Node.Configuration(name: name, bind: "127.0.0.1:0")
    configuration.logSink = nil
    if isTraced { configuration.tracer = tracer }
    return try Node(configuration)
  }

  private func startProcess(_ name: String, joining node: Node) throws -> Process {
    let process = Process()
    process.executableURL = Bundle.main.bundleURL.appending(path: "TracedNode")
    process.arguments = [name, "\(node.address)"]
    process.standardInput = Pipe()
    try process.run()
    return process
  }

  private func span(_ name: String) throws -> FinishedInMemorySpan {
    try #require(tracer.finishedSpans.first { $0.operationName == name })
  }

  @Test func `One trace crosses three processes`() async throws {
    let node = try makeNode("front")
    defer { node.close() }
    let processes = try ["shop", "store"].map { try startProcess($0, joining: node) }
    defer { for process in processes { kill(process.processIdentifier, SIGKILL) } }
    let carts = ClusterQuestion<Int, Int>("carts").sharded(into: 4)
    _ = try await tracer.withSpan("POST") { _ in
      try await node.ask(carts, 1, key: "cart-17", timeout: .seconds(60))
    }
    let (root, call) = try (span("POST"), span("ask carts"))
    #expect(call.parentSpanID == root.spanID)
    #expect(call.attributes.get("grapevine.shard") == .string(carts.shard(of: "cart-17")))

    // A `send` can return before its handler has.
    var lines: Set<Substring> = []
    while !lines.contains(where: { $0.hasSuffix("receive save") }) {
      for await answer in try await node.ask("spans", "", to: .others) {
        lines.formUnion(answer.text.split(separator: "\n"))
      }
    }
    let spans = lines.map { $0.components(separatedBy: ",") }.filter { $0[0] == root.traceID }
    var chain: [[String]] = []
    while let child = spans.first(where: { $0[1] == chain.last?[2] ?? call.spanID }) {
      chain.append(child)
    }
    let names = ["shop: answer carts", "shop: send save", "store: receive save", "store: write"]
    #expect(chain.map { $0[3] } == names)
  }

  @Test func `A handler's error marks both spans`() async throws {
    let node = try makeNode("a")
    defer { node.close() }
    try node.answer("stock") { _ -> String in throw OutOfStock() }
    for await _ in try await node.ask("stock", "") {}
    for name in ["ask stock", "answer stock"] {
      #expect(try span(name).status?.message?.contains("OutOfStock") == true)
      #expect(try span(name).attributes.get("error.type") == .string("handlerFailed"))
    }
  }

  @Test func `The spans of refused and of abandoned calls end`() async throws {
    let node = try makeNode("a")
    defer { node.close() }
    try? await node.send("first", "", to: "nobody")
    _ = try? await node.ask("second", "", to: .named(["nobody"]))
    _ = try await node.ask("third", "", to: .others)
    #expect(tracer.finishedSpans.map(\.status?.code) == [.error, .error, nil])
    for span in tracer.finishedSpans.prefix(2) {
      #expect(span.attributes.get("error.type") == .string("unknownMember"))
      #expect(span.attributes.get("rpc.system.name") == .string("grapevine"))
    }
  }

  @Test func `A call without a context starts a new trace, and needs no tracer at its receiver`()
    async throws
  {
    let (traced, plain) = try (makeNode("traced"), makeNode("plain", isTraced: false))
    defer { for node in [traced, plain] { node.close() } }
    let echo = ClusterQuestion<Int, Int>("echo")
    try tracer.withSpan("setup") { _ in
      for node in [traced, plain] { try node.answer(echo) { number, _ in number } }
    }
    try await plain.join(["\(traced.address)"])
    #expect(try await traced.ask(echo, 1, to: "plain") == 1)
    #expect(try await plain.ask(echo, 2, to: "traced") == 2)
    #expect(try span("answer echo").parentSpanID == nil)
  }

  @Test func `A field that doesn't fit stays behind, and the others travel`() async throws {
    let long = String(repeating: "x", count: 2_000)
    let tracer = InMemoryTracer(idGenerator: .init(nextTraceID: { "7" }, nextSpanID: { long }))
    var configuration = quickConfiguration("a")
    configuration.tracer = tracer
    let node = try Node(configuration)
    defer { node.close() }
    try node.answer("echo") { $0.payload }
    for await _ in try await node.ask("echo", "") {}
    let fields = String(describing: try #require(tracer.performedContextExtractions.first).carrier)
    #expect(fields.contains(InMemoryTracer.traceIDKey) && !fields.contains(long))
  }
}
