import Foundation
import Grapevine
import GrapevineEtcd
import Synchronization
import Testing

/// Tests of the ways in which operators deploy etcd and write its address.
@Suite(.timeLimit(.minutes(5))) struct DeploymentTests {
  private final class Warnings: LogSink {
    let lines = Mutex<[String]>([])
    var minimumLevel: LogLevel { .warning }

    func log(_ record: LogRecord) { lines.withLock { $0.append(record.description) } }
  }

  @Test func `Locks are kept and handed over through etcd's gRPC proxy`() async throws {
    let etcd = try await Etcd.single()
    let (address, folder) = ("\(Etcd.randomHost()):\(etcd.port)", try Folder())
    let proxy = try await Child([
      "etcd", "grpc-proxy", "start", "--endpoints", etcd.url, "--listen-addr", address,
      "--data-dir", folder.path,
    ])
    let store = try await connect("http://" + address) { $0.leaseDuration = .seconds(10) }
    let kept = try await Caller(store, "kept").granted()
    try await Task.sleep(for: .seconds(12))
    try await handOver(store)
    #expect(store.guarantees("kept", epoch: try await kept.epoch) && kept.lossCount == 0)
    withExtendedLifetime((etcd, proxy, folder)) {}
  }

  @Test func `A store warns when etcd grants a longer lease than it asked for`() async throws {
    let etcd = try await Etcd.single(["--election-timeout=5000"])
    for (seconds, warningCount) in [(4, 1), (8, 0)] {
      let warnings = Warnings()
      let store = try await connect(etcd.url) {
        ($0.leaseDuration, $0.lossMargin) = (.seconds(seconds), .seconds(1))
        ($0.requestTimeout, $0.logSink) = (.seconds(1.5), warnings)
      }
      await store.close()
      let count = warnings.lines.withLock { $0.count { $0.contains("longer lease") } }
      #expect(count == warningCount)
    }
    withExtendedLifetime(etcd) {}
  }

  @Test func `A store leaves a hung member when one name stands for all`() async throws {
    let (members, folder, host) = (try await Etcd.cluster(), try Folder(), Etcd.randomHost())
    try members.map { "\($0.host) etcd.test\n" }.joined()
      .write(toFile: folder["hosts"], atomically: true, encoding: .utf8)
    let worker = try await Child([
      "env", "RESOLV_MULTI=on", "DEFAULT_TIMES=1", "unshare", "--map-root-user", "--mount", "sh",
      "-c", #"mount --bind "$0" /etc/hosts && exec "$@""#, folder["hosts"],
      Bundle.main.bundleURL.appending(path: "Worker").path, host, host, "key",
      "etcd.test:\(members[0].port)",
    ])
    func epochs() -> [Substring?] {
      worker.output.split(separator: "\n").filter { $0.hasPrefix("holds") }
        .map { $0.split(separator: " ").last }
    }
    try await eventually("the worker has the lock") { !epochs().isEmpty }
    for member in members {
      member.pause()
      try await Task.sleep(
        for: EtcdLockStore.Configuration(endpoints: [], prefix: "").leaseDuration
      )
      let count = epochs().count
      try await eventually("the worker still has the lock") { epochs().count > count }
      member.resume()
      try await Task.sleep(for: .seconds(3))
    }
    #expect(Set(epochs()).count == 1 && worker.output.contains("etcd endpoint failed"))
    withExtendedLifetime(folder) {}
  }

  @Test func `Endpoints can be written as for etcdctl`() async throws {
    let etcd = try await Etcd.single()
    let address = "\(etcd.host):\(etcd.port)"
    for endpoint in [
      "HTTP://" + address, " http://\(address)\n", address, "\(address), \(address)",
    ] {
      try await handOver(connect(endpoint))
    }
    withExtendedLifetime(etcd) {}
  }
}
