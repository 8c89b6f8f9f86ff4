import TestSupport
import Testing

@testable import GrapevineCommandLine

@Suite(.inTurn, .timeLimit(.minutes(5))) struct NodeTopicsTests {
  @Test func `nodes broadcast, send and ask, in text and in JSON`() async throws {
    let one = try NodeTerminal("--bind=127.0.0.1:0", "--name=a")
    let address = try await one.address()
    let two = try NodeTerminal("--bind=127.0.0.1:0", "--name=b", "--json", "--join", address)
    one.type("listen news\nlisten news")
    two.type("listen news\nanswer load low")
    try await one.line("joined b")
    try await two.line(containing: #""event": "connected""#)
    try await two.line(containing: #""event": "answering""#)

    one.type("broadcast news hello all")
    try await one.line("message a news: hello all")
    try await two.line(containing: #""topic": "news", "value": "hello all""#)
    one.type(#"send b news "\xff""#)
    try await one.line("sent news: taken by b")
    try await two.line(containing: #""topic": "news", "base64": "/w==""#)
    one.type("ask load now")
    try await two.line(containing: #""event": "question""#)
    try await one.line("answer b load: low")
    try await one.line("asked load: answered by 1 of 2 members")
    try await one.line(containing: "does not listen to the topic")
    one.type("send c news hello")
    try await one.line(containing: "this node knows no member")
    #expect(one.lines.filter { $0.hasPrefix("message ") }.count == 1)
  }
}
