import Foundation
import GrapevineEtcd
import Testing

extension Etcd {
  /// Creates the user `worker`, who may write under `locks/` and read under `readable/`.
  fileprivate func enableAuthentication(options: String = "") async throws {
    for command in [
      "user add root:root", "user add worker:secret", "role add locks",
      "user grant-role worker locks",
      "role grant-permission locks --prefix readwrite locks/",
      "role grant-permission locks --prefix read readable/", "auth enable",
    ] { try await control(options + command) }
  }
}

/// Passes a lock from one caller to the next, which exercises writes, reads and the watch.
func handOver(_ store: EtcdLockStore) async throws {
  let epoch = try await Caller(store).epoch
  let waiter = try await Caller(store).queued()
  store.release("key", epoch: epoch)
  store.release("key", epoch: try await waiter.epoch)
}

func expectError(
  _ code: EtcdError.Code,
  naming value: String,
  sourceLocation: SourceLocation = #_sourceLocation,
  _ body: () async throws -> some Any
) async {
  let error = await #expect(throws: EtcdError.self, sourceLocation: sourceLocation) {
    _ = try await body()
  }
  guard let error else { return }
  if environment["VERBOSE"] != nil { print(error) }
  #expect(
    error.code == code && error.value.contains(value),
    "\(error)",
    sourceLocation: sourceLocation
  )
  #expect(!error.description.contains("secret"), sourceLocation: sourceLocation)
}

@Suite(.serialized, .timeLimit(.minutes(5))) final class PasswordTests: Sendable {
  private let worker = EtcdLockStore.Credentials(user: "worker", password: "secret")
  private let etcd: Etcd

  init() async throws { etcd = try await Etcd.single(["--auth-token-ttl=2"]) }

  @Test func `Wrong credentials and missing permissions are reported at the start`() async throws {
    try await etcd.enableAuthentication()
    await expectError(.authenticationFailed, naming: etcd.url) { try await connect(etcd.url) }
    await expectError(.authenticationFailed, naming: "worker") {
      try await connect(etcd.url) { $0.credentials = .init(user: "worker", password: "secret?") }
    }
    for prefix in ["other", "readable"] {
      await expectError(.permissionDenied, naming: prefix) {
        try await connect(etcd.url) { ($0.credentials, $0.prefix) = (worker, prefix) }
      }
    }
  }

  @Test func `A store logs in again as needed, and fails once its password has changed`()
    async throws
  {
    let store = try await connect(etcd.url) { $0.credentials = worker }
    let epoch = try await Caller(store, "kept").epoch
    try await etcd.enableAuthentication()
    try await handOver(store)
    // The token expires.
    try await Task.sleep(for: .seconds(4))
    try await handOver(store)
    try await etcd.restart()
    try await handOver(store)
    #expect(store.guarantees("kept", epoch: epoch))
    let change = "echo new | etcdctl --endpoints \(etcd.url) --user root:root user passwd worker"
    try await eventually("the password is changed") {
      (try? await Child.run(["sh", "-c", change + " --interactive=false"])) != nil
    }
    try await etcd.restart()
    await expectError(.authenticationFailed, naming: "worker") { try await Caller(store).epoch }
  }

  @Test func `A store whose permission is revoked logs in once a second at most`() async throws {
    try await etcd.enableAuthentication()
    let store = try await connect(etcd.url) { $0.credentials = worker }
    try await etcd.control("--user root:root role revoke-permission locks --prefix locks/")
    let start = ContinuousClock.now
    try await etcd.restart()
    try await Task.sleep(for: .seconds(6))
    let count = try await etcd.metric("grpc_server_started_total", "\"Authenticate\"")
    #expect(count > 0 && .seconds(count - 1) <= .now - start)
    await expectError(.permissionDenied, naming: "locks") { try await Caller(store).epoch }
  }
}

@Suite(.serialized, .timeLimit(.minutes(5))) final class TLSTests: Sendable {
  private let files: Folder
  private let etcd: Etcd

  init() async throws {
    files = try Folder()
    let host = Etcd.randomHost()
    let script = """
      cd \(files.path)
      make() {
        name=$1; shift
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=$name \
          -keyout $name.key -out $name.pem "$@"
      }
      make authority; make stranger
      signed='-CA authority.pem -CAkey authority.key -addext basicConstraints=CA:FALSE'
      make server $signed -addext subjectAltName=IP:\(host),DNS:localhost
      make worker $signed
      cat stranger.pem authority.pem >bundle.pem
      """
    try await Child.run(["sh", "-ec", script])
    let options = [
      "--cert-file", files["server.pem"], "--key-file", files["server.key"],
      "--client-cert-auth", "--trusted-ca-file", files["authority.pem"],
    ]
    etcd = try await Etcd.single(on: host, options)
  }

  private var certificateOptions: String {
    "--cacert \(files["authority.pem"]) --cert \(files["worker.pem"]) --key \(files["worker.key"]) "
  }

  private func store(
    at endpoints: String...,
    trusting authority: String? = "authority",
    as user: String? = "worker"
  ) async throws -> EtcdLockStore {
    try await connect {
      $0.endpoints = endpoints
      $0.certificateAuthorityFile = authority.map { files["\($0).pem"] }
      $0.certificateFile = user.map { files["\($0).pem"] }
      $0.privateKeyFile = user.map { files["\($0).key"] }
    }
  }

  @Test func `A client certificate identifies the user`() async throws {
    try await etcd.enableAuthentication(options: certificateOptions)
    try await handOver(store(at: etcd.url, trusting: "bundle"))
    await expectError(.permissionDenied, naming: "locks") {
      try await store(at: etcd.url, as: "server")
    }
  }

  @Test func `A store with a certificate logs in when authentication is switched on`() async throws
  {
    let store = try await connect(etcd.url) {
      $0.certificateAuthorityFile = files["authority.pem"]
      ($0.certificateFile, $0.privateKeyFile) = (files["server.pem"], files["server.key"])
      $0.credentials = .init(user: "worker", password: "secret")
    }
    let epoch = try await Caller(store, "kept").epoch
    try await etcd.enableAuthentication(options: certificateOptions)
    try await handOver(store)
    #expect(store.guarantees("kept", epoch: epoch))
  }

  @Test(arguments: ["ed25519", "ec -pkeyopt ec_paramgen_curve:P-521"])
  func `An unsupported type of server key is reported at the start`(kind: String) async throws {
    let host = Etcd.randomHost()
    let script = """
      cd \(files.path)
      openssl req -x509 -newkey \(kind) -nodes -subj /CN=other -keyout other.key -out other.pem \
        -CA authority.pem -CAkey authority.key -addext subjectAltName=IP:\(host)
      """
    try await Child.run(["sh", "-ec", script])
    let options = ["--cert-file", files["other.pem"], "--key-file", files["other.key"]]
    let other = try await Etcd.single(on: host, options)
    let error = await #expect(throws: EtcdError.self) { try await store(at: other.url, as: nil) }
    #expect(error?.code == .tlsFailed && error?.reason.contains("Ed25519") == true)
    try await other.kill()
  }

  @Test func `A store waits while its certificates are being replaced`() async throws {
    let store = try await store(at: etcd.url, trusting: "bundle")
    try await Child.run(["rm", files["bundle.pem"]])
    try await etcd.restart()
    let caller = Caller(store)
    for name in ["stranger", "authority"] {
      try await Task.sleep(for: .seconds(1))
      try await Child.run(["cp", files["\(name).pem"], files["bundle.pem"]])
    }
    #expect(try await caller.epoch > 0)
  }

  @Test func `The server's certificate must name the endpoint`() async throws {
    let proxy = try Proxy(to: etcd)
    defer { withExtendedLifetime(proxy) {} }
    let unnamed = "https://127.0.0.1:\(proxy.port)"
    await expectError(.tlsFailed, naming: unnamed) { try await store(at: unnamed) }
    try await handOver(store(at: unnamed, "https://localhost:\(proxy.port)/"))
  }

  @Test func `Untrusted and missing certificates are reported at the start`() async throws {
    let url = etcd.url
    for name in ["stranger", nil] {
      await expectError(.tlsFailed, naming: url) { try await store(at: url, trusting: name) }
      await expectError(.tlsFailed, naming: url) { try await store(at: url, as: name) }
    }
    await expectError(.invalidConfiguration, naming: "absent.pem") {
      try await store(at: url, trusting: "absent")
    }
    await expectError(.invalidConfiguration, naming: "absent.pem") {
      try await store(at: url, as: "absent")
    }
  }
}
