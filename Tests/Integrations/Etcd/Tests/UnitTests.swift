import Testing

@testable import GrapevineEtcd

@Suite struct ConfigurationTests {
  private typealias Configuration = EtcdLockStore.Configuration

  @Test func `The error for an invalid setting contains its value`() async {
    let long = String(repeating: "p", count: EtcdLockStore.keySizeLimit + 1)
    let mistakes: KeyValuePairs<String, (inout Configuration) -> Void> = [
      "[]": { $0.endpoints = [] },
      "unix://etcd": { $0.endpoints = ["unix://etcd"] },
      "65536": { $0.endpoints = ["http://etcd:65536"] },
      "/v3": { $0.endpoints = ["http://etcd/v3"] },
      "@etcd": { $0.endpoints = ["http://worker:secret@etcd"] },
      "https://other": { $0.endpoints.append("https://other") },
      "ca.pem": { $0.certificateAuthorityFile = "ca.pem" },
      "own.pem": { ($0.endpoints, $0.certificateFile) = (["https://etcd"], "own.pem") },
      "a#b": { $0.prefix = "a#b" },
      long: { $0.prefix = long },
      "1.0": { $0.leaseDuration = .seconds(1) },
      "\(Duration.seconds(3_601))": { $0.leaseDuration = .seconds(3_601) },
      "10.5": { $0.leaseDuration = .seconds(10.5) },
      "6.0": { $0.lossMargin = .seconds(6) },
      "5.0": { $0.requestTimeout = .seconds(5) },
      "0.0": { $0.connectTimeout = .zero },
    ]
    for (value, mistake) in mistakes {
      var configuration = Configuration(endpoints: ["http://[::1]"], prefix: "locks")
      mistake(&configuration)
      await expectError(.invalidConfiguration, naming: value) { try configuration.validate() }
    }
  }

  @Test func `An endpoint without a scheme uses TLS if the others do, or there is a certificate`()
    throws
  {
    func usesTLS(_ endpoints: String..., authority: String? = nil) throws -> [Bool] {
      var configuration = Configuration(endpoints: endpoints, prefix: "locks")
      configuration.certificateAuthorityFile = authority
      return try configuration.validate().map(\.usesTLS)
    }
    #expect(try usesTLS("a:2379, b") == [false, false])
    #expect(try usesTLS("a:2379", "HTTPS://b") == [true, true])
    #expect(try usesTLS("[::1]:2379", authority: "ca.pem") == [true])
  }

  @Test func `Printing credentials doesn't show the password`() {
    let credentials = EtcdLockStore.Credentials(user: "worker", password: "secret")
    var text = "\(credentials)"
    dump(credentials, to: &text)
    #expect(!text.contains("secret"))
  }
}

@Suite struct LeaseTests {
  @Test func `A lease expires at its deadline, and a late renewal doesn't revive it`() async throws
  {
    let lease = Lease(id: 1, deadline: .now + .milliseconds(10))
    try await Task.sleep(until: lease.deadline)
    lease.extend(to: .now + .seconds(3_600))
    #expect(!lease.isValid && lease.makeClaim(in: []) == nil)
  }
}

@Suite struct MessageTests {
  @Test func `Fields survive encoding, and fixed-size ones are skipped`() throws {
    let message: Message = [1: .integer(.max), 300: .bytes([1, 2])]
    let decoded = try Message(decoding: [0x15, 0, 0, 0, 0] + message.encoded)
    #expect(decoded.integer(1) == .max && decoded.bytes(300) == [1, 2] && decoded.integer(2) == 0)
  }

  @Test(arguments: [
    [0x08], [0x08, 0x80], [0x0a, 2, 0], [0x09, 0], [0x0b], [UInt8](repeating: 0x80, count: 11),
    [0x0a, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1],
  ])
  func `A malformed message is an error`(bytes: [UInt8]) {
    #expect(throws: (any Error).self) { try Message(decoding: bytes) }
  }
}
