import TestSupport
import Grapevine
import GrapevineTesting
import TestNodes
import Testing

@Suite(.alone, .timeLimit(.minutes(5))) struct TransportCheckTests {
  /// A bug in a transport; the raw value is an excerpt from the rule that it breaks.
  enum Mistake: String, CaseIterable {
    case changesLargePieces = "the server gets all bytes"
    case buffersWithoutLimit = "a reader that stalls"
    case hidesFailures = "a dial throws"
    case ignoresCancellation = "a cancelled dial returns"
    case waitsForTheEnd = "at once"
  }

  private struct Faulty: StreamDialer {
    let base: DirectTransport
    let mistake: Mistake?

    func dial(_ address: Endpoint, carrying stream: ByteStream) async throws {
      var incoming = stream
      switch mistake {
      case nil: break
      case .changesLargePieces:
        incoming = ByteStream(reading: stream.map { $0.reversed() }) { try await stream.write($0) }
      case .buffersWithoutLimit:
        let (buffered, buffer) = AsyncThrowingStream<[UInt8], any Error>.makeStream()
        Task {
          defer { buffer.finish() }
          for try await bytes in stream { buffer.yield(bytes) }
        }
        incoming = ByteStream(reading: buffered) { try await stream.write($0) }
      case .hidesFailures:
        try? await base.dial(address, carrying: stream)
        return
      case .ignoresCancellation:
        try await base.dial(address, carrying: stream)
        if Task.isCancelled { try await Task { try await Task.sleep(for: .seconds(60)) }.value }
        return
      case .waitsForTheEnd: _ = try await stream.reduce([], +)
      }
      try await base.dial(address, carrying: incoming)
    }
  }

  private func check(_ mistake: Mistake?, timeout: Duration) async throws {
    let (transport, address) = (DirectTransport(), Endpoint(ipv4: 0xC000_0201, port: 443))
    try await checkTransport(Faulty(base: transport, mistake: mistake), timeout: timeout) {
      transport.serve($0, at: address)
      defer { transport.serve(nil, at: address) }
      try await $1(address)
    }
  }

  @Test(.slow) func `A correct transport passes the check`() async throws {
    try await check(nil, timeout: testTimeout)
  }

  @Test(.slow, arguments: Mistake.allCases)
  func `A faulty transport fails the rule that it breaks`(mistake: Mistake) async {
    let error = await #expect(throws: TransportCheckError.self) {
      try await check(mistake, timeout: .seconds(15))
    }
    #expect(error?.rule.contains(mistake.rawValue) == true, "\(error?.description ?? "")")
  }

  @Test func `The check fails if the server closure never runs it`() async {
    await #expect(throws: TransportCheckError.self) {
      try await checkTransport(DirectTransport()) { _, _ in }
    }
  }
}
