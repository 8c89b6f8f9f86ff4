import GrapevineCore
import GrapevineTransport
import Testing

@Suite struct ResolverTests {
  @Test func `A numeric address resolves to itself`() async throws {
    let resolver = Resolver()
    #expect(
      try await resolver.resolve("10.1.2.3", port: 7) == [Endpoint(ipv4: 0x0A01_0203, port: 7)]
    )
    #expect(try await resolver.resolve("::1", port: 7) == [loopback6.with(port: 7)])
  }

  @Test func `The name localhost resolves to distinct loopback addresses with the requested port`()
    async throws
  {
    let endpoints = try await Resolver().resolve("localhost", port: 7_000)
    #expect(!endpoints.isEmpty)
    #expect(endpoints.allSatisfy { $0.isLoopback && $0.port == 7_000 })
    #expect(Set(endpoints).count == endpoints.count)
  }

  @Test(arguments: ["", "a\0b", "grapevine.invalid", String(repeating: "x", count: 300)])
  func `A name that does not resolve is an error that names it`(_ host: String) async {
    let error = await #expect(throws: ResolutionError.self) {
      try await Resolver().resolve(host, port: 1)
    }
    #expect(error?.host == host)
    #expect(error?.description.contains(host) == true)
  }

  @Test func `All lookups complete when there are more lookups than threads`() throws {
    let resolver = Resolver(threadLimit: 2)
    let answerCount = Locked(0)
    for _ in 0..<50 {
      resolver.resolve("localhost", port: 1) { answer in
        answerCount.withLockNotifying { $0 += (try? answer.get()) == nil ? 0 : 1 }
      }
    }
    try answerCount.waitForChange { $0 == 50 ? () : nil }
  }
}

extension Resolver {
  fileprivate func resolve(_ host: String, port: UInt16) async throws(ResolutionError) -> [Endpoint]
  {
    let answer: Answer = await withCheckedContinuation { continuation in
      resolve(host, port: port) { continuation.resume(returning: $0) }
    }
    return try answer.get()
  }
}
