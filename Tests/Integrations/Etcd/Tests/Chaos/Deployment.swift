import Foundation

/// Worker processes and an etcd cluster, with one network namespace per process.
final class Deployment {
  static let keys = (0..<6).map { "shard-\($0)" }

  let hosts = (1...3).map { "10.77.1.\($0)" }
  let network: Network
  let members: [Etcd]
  /// All worker processes, including killed ones.
  private var processes: [Child] = []
  /// The index of each host's running process.
  private var running: [String: Int] = [:]
  private var history = History()

  /// With no etcd members, the workers use the built-in store.
  init(memberCount: Int) async throws {
    let etcdHosts = (0..<memberCount).map { "10.77.2.\($0 + 1)" }
    network = try await Network(hosts: hosts + etcdHosts)
    members = try etcdHosts.map { [network] in
      try Etcd(host: $0, port: 2379, among: etcdHosts, launcher: network.launcher(on: $0))
    }
    try await Etcd.start(members)
    try await repair()
    try await waitUntilSettled()
  }

  func worker(on host: String) -> Child? { running[host].map { processes[$0] } }

  func killWorker(on host: String) async throws {
    try checkWorkers()
    try await worker(on: host)?.kill()
    running[host] = nil
  }

  /// Starts a worker on `host` unless one is running there.
  ///
  /// The endpoint list is rotated, so that workers try different etcd members first.
  func startWorker(on host: String) async throws {
    guard running[host] == nil else { return }
    let program = Bundle.main.bundleURL.appending(path: "Worker").path
    let endpoints = members.indices.map { members[($0 + processes.count) % members.count].url }
    let lists = [[program], [host], hosts, Self.keys, endpoints].map { $0.joined(separator: ",") }
    running[host] = processes.count
    processes.append(try await Child(network.launcher(on: host) + lists))
  }

  /// Ends all faults.
  func repair() async throws {
    try await network.heal()
    for member in members { try await member.launch() }
    for host in hosts {
      worker(on: host)?.resume()
      try await startWorker(on: host)
    }
  }

  func readHistory() throws -> History {
    try checkWorkers()
    for (index, process) in processes.enumerated() { history.read(process.output, of: index) }
    return history
  }

  /// Waits until every worker has its share, and sees every key at its owner.
  func waitUntilSettled() async throws {
    let start = History.now
    try await eventually("the ring settles\n\(logs)", every: .milliseconds(250)) {
      let history = try readHistory()
      return running.values.allSatisfy { history.settled[$0, default: 0] > start }
    }
    try await waitUntilAllKeysAreServed(by: hosts)
  }

  func waitUntilAllKeysAreServed(by hosts: [String]) async throws {
    let (start, workers) = (History.now, hosts.map { running[$0] })
    try await eventually("\(hosts) serve all keys\n\(logs)", every: .milliseconds(250)) {
      let steps = try readHistory().steps.filter { $0.time > start && workers.contains($0.process) }
      return Set(steps.map(\.key)).count == Self.keys.count
    }
  }

  private func checkWorkers() throws {
    for (host, index) in running where !processes[index].isRunning {
      throw Failure("the worker on \(host) has ended\n\(logs)")
    }
  }

  /// Each worker's warnings and last reports.
  private var logs: String {
    hosts.flatMap { host in
      let lines = worker(on: host)?.output.split(separator: "\n") ?? []
      let warnings = lines.filter { !$0.hasPrefix("holds") && !$0.hasPrefix("settled") }
      return (warnings.suffix(10) + lines.suffix(5)).map { "\(host): \($0)\n" }
    }.joined()
  }
}
