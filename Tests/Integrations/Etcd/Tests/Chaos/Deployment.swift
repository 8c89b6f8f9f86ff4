import Foundation
import Synchronization

/// Worker processes and an etcd cluster, with one network namespace per process.
final class Deployment {
  static let keys = (0..<6).map { "shard-\($0)" }

  let hosts: [String] = (1...3).map(NetworkLab.address)
  private let lab: NetworkLab
  let members: [Etcd]
  /// All worker processes, including killed ones.
  private var processes: [Child] = []
  /// The index of each host's running process.
  private var running: [String: Int] = [:]
  private var history = History()

  /// With no etcd members, the workers use the built-in store.
  init(memberCount: Int) async throws {
    let etcdHosts = (4..<4 + memberCount).map(NetworkLab.address)
    lab = try Child.launching.withLock { _ in try NetworkLab(hosts: 3 + memberCount) }
    members = try etcdHosts.map { [lab] in
      try Etcd(host: $0, port: 2379, among: etcdHosts, launcher: lab.launcher(on: lab.host(at: $0)))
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
    processes.append(try await Child(lab.launcher(on: lab.host(at: host)) + lists))
  }

  /// Silently drops the packets in one direction.
  func drop(from sources: [String], to destinations: [String]) throws {
    for source in try sources.map(lab.host) {
      for destination in try destinations.map(lab.host) {
        try lab.drop(PacketFilter(.goesTo(host: destination)), sentBy: source)
      }
    }
  }

  func cut(_ hosts: [String], from others: [String]) throws {
    try drop(from: hosts, to: others)
    try drop(from: others, to: hosts)
  }

  /// Ends all faults.
  func repair() async throws {
    for host in 1...lab.hostCount { try lab.dropNothing(at: host) }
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

extension NetworkLab {
  fileprivate func host(at address: String) throws -> Int {
    guard let host = (1...hostCount).first(where: { Self.address(of: $0) == address }) else {
      throw Failure("there is no host \(address)")
    }
    return host
  }
}
