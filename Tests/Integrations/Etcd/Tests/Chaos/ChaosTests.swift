import Foundation
import Synchronization
import Testing

/// Real worker processes under crashes, pauses and partitions.
///
/// `RUNS` is the number of random runs, and `SEED` the first one's seed. A seed decides the faults
/// and their times, but not how the kernel schedules the processes.
@Suite(.serialized) struct ChaosTests {
  private static let concurrentRunLimit = 10
  private static let activeRunCount = Atomic(0)

  private enum Fault: CaseIterable {
    case kill, restart, pause, cutFromEtcd, cutFromMember, loseResponses, split, isolate
    case killMember, restartEtcd
  }

  @Test func `No key is held twice, epochs rise, and all keys are held in the end`() async throws {
    let first = environment["SEED"].flatMap { UInt64($0) } ?? 0
    let count = environment["RUNS"].flatMap { UInt64($0) } ?? 3
    var (lockCount, stepCount) = (0, 0)
    try await withThrowingTaskGroup(of: History.self) { group in
      for index in 0..<count {
        while try await !hasRoomForRun() {}
        Self.activeRunCount.add(1, ordering: .relaxed)
        group.addTask {
          defer { Self.activeRunCount.subtract(1, ordering: .relaxed) }
          return await run(seed: first &+ index)
        }
      }
      for try await history in group {
        lockCount += history.lockCount
        stepCount += history.steps.count
      }
    }
    print("\(count) runs from seed \(first): \(lockCount) locks, \(stepCount) steps of work")
  }

  @Test func `The history check finds two holders when the built-in store is partitioned`()
    async throws
  {
    let deployment = try await Deployment(memberCount: 0)
    let earlier = try deployment.readHistory().violations.count
    try deployment.cut(
      Array(deployment.hosts[..<2]),
      from: Array(deployment.hosts[2...])
    )
    try await eventually("a key is held twice", every: .seconds(1)) {
      try deployment.readHistory().violations.count > earlier + 10
    }
  }

  @Test func `Other workers take over from one that is cut off from etcd or paused`() async throws {
    let deployment = try await Deployment(memberCount: 1)
    let (victim, others) = (deployment.hosts[0], Array(deployment.hosts[1...]))
    for fault in [Fault.cutFromEtcd, .pause] {
      try await inject(fault, into: deployment, hosts: [victim], member: deployment.members[0])
      try await deployment.waitUntilAllKeysAreServed(by: others)
      try await deployment.repair()
      try await deployment.waitUntilSettled()
    }
    #expect(try deployment.readHistory().violations == [])
  }

  /// Returns whether another run may start, after sampling the run queue for two seconds.
  ///
  /// On an overloaded machine, workers can't keep their leases.
  private func hasRoomForRun() async throws -> Bool {
    let (active, sampleCount) = (Self.activeRunCount.load(ordering: .relaxed), 20)
    guard active > 0 else { return true }
    var runnableCount = 0
    for _ in 0..<sampleCount {
      try await Task.sleep(for: .milliseconds(100))
      let words = try String(contentsOfFile: "/proc/loadavg", encoding: .utf8).split(separator: " ")
      runnableCount += words.dropFirst(3).first.flatMap { Int($0.prefix { $0 != "/" }) } ?? 0
    }
    let limit = 8 * ProcessInfo.processInfo.activeProcessorCount
    return active < Self.concurrentRunLimit && runnableCount / sampleCount < limit
  }

  /// Two rounds of three overlapping faults; most rounds last longer than a lease.
  private func run(seed: UInt64) async -> History {
    var random = Generator(state: seed)
    var faults: [String] = []
    do {
      let deployment = try await Deployment(memberCount: random.pick([1, 3]))
      for _ in 0..<2 {
        for _ in 0..<3 {
          let (fault, member) = (random.pick(Fault.allCases), random.pick(deployment.members))
          let hosts = (0..<random.pick([1, 2])).map { _ in random.pick(deployment.hosts) }
          faults.append("\(fault) \(hosts) \(member.host)")
          try await inject(fault, into: deployment, hosts: hosts, member: member)
          try await Task.sleep(for: .milliseconds(random.pick([0, 100, 500, 1_500])))
        }
        try await Task.sleep(for: .milliseconds(random.pick([1_000, 3_500, 4_500, 6_000])))
        try await deployment.repair()
        try await Task.sleep(for: .milliseconds(random.pick([0, 500, 1_500])))
      }
      try await deployment.waitUntilSettled()
      let history = try deployment.readHistory()
      if let violation = history.violations.first { throw Failure(violation) }
      if environment["VERBOSE"] != nil { print("seed \(seed): \(history.lockCount) locks") }
      return history
    } catch {
      Issue.record("\(error)\nafter \(faults)\nwith SEED=\(seed)")
      return History()
    }
  }

  private func inject(_ fault: Fault, into deployment: Deployment, hosts: [String], member: Etcd)
    async throws
  {
    let etcd = deployment.members.map(\.host)
    let others = deployment.hosts.filter { !hosts.contains($0) }
    switch fault {
    case .kill, .restart:
      for host in hosts { try await deployment.killWorker(on: host) }
      for host in hosts where fault == .restart { try await deployment.startWorker(on: host) }
    case .pause: for host in hosts { deployment.worker(on: host)?.pause() }
    case .cutFromEtcd: try deployment.cut(hosts, from: etcd)
    case .cutFromMember: try deployment.cut(deployment.hosts, from: [member.host])
    case .loseResponses: try deployment.drop(from: etcd, to: hosts)
    case .split: try deployment.cut(hosts, from: others)
    case .isolate:
      // The workers keep one member, which has no quorum unless it is the only one.
      try deployment.cut(hosts + [member.host], from: others + etcd.filter { $0 != member.host })
    case .killMember: try await member.kill()
    case .restartEtcd:
      for member in deployment.members { try await member.kill() }
      for member in deployment.members { try await member.launch() }
    }
  }
}

/// Makes the same choices for a seed with every toolchain.
private struct Generator {
  var state: UInt64

  mutating func pick<Element>(_ elements: [Element]) -> Element {
    state = state &* 6_364_136_223_846_793_005 &+ 1
    return elements[Int(state >> 33) % elements.count]
  }
}
