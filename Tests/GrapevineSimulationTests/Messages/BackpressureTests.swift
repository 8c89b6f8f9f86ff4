import GrapevineCore
import GrapevineSimulation
import TestSupport
import Testing

/// Tests when a broadcast that can wait is held back.
@Suite(.computing) struct BackpressureTests {
  private let cluster: MessageCluster

  init() throws { cluster = try MessageCluster(3) }

  private func report(_ unread: Unread, at node: Int) {
    cluster.simulation.mutate(node) { engine, _ in
      engine.readUnread { topic, _ in topic == "t" ? unread : Unread() }
    }
  }

  private func hasRoom(on topic: String = "t") -> Bool {
    cluster.simulation.mutate(0) {
      (try? $0.checkAudience(on: topic, heedsReceivers: true, now: $1)) != nil
    }
  }

  private func broadcastOnce() throws {
    for topic in ["t", "other"] { try cluster.broadcast([""], on: topic) }
    try cluster.run(for: .milliseconds(100))
  }

  @Test(arguments: [0, 2], [Unread(count: Unread.limit.count), Unread(size: Unread.limit.size)])
  func `a full receiver holds up its topic until it has read on`(node: Int, unread: Unread) throws {
    report(unread, at: node)
    try broadcastOnce()
    for _ in 0..<100 {
      #expect(!hasRoom() && hasRoom(on: "other"))
      try cluster.run(for: .milliseconds(50))
    }
    #expect(!hasRoom())
    report(Unread(count: 1), at: node)
    let count = cluster.progressCount
    try cluster.run(for: .milliseconds(30))
    #expect(cluster.progressCount > count && hasRoom())
  }

  @Test func `a full receiver that is cut off holds up nobody`() throws {
    report(Unread.limit, at: 2)
    try broadcastOnce()
    cluster.simulation.isolate([2])
    #expect(!hasRoom())
    try cluster.run(for: .seconds(3))
    #expect(hasRoom())
  }

  @Test func `unacknowledged broadcasts count as unread`() throws {
    try cluster.broadcast(Array(repeating: "", count: Unread.limit.count - 1))
    #expect(hasRoom())
    try cluster.broadcast([""])
    #expect(!hasRoom())
    try cluster.run(for: .milliseconds(200))
    #expect(hasRoom())
  }

  @Test func `a receiver counts until it is stuck, and again once it reads on`() {
    var watch = ReaderWatch()
    let (full, late) = (Unread.limit, Instant.zero.advanced(by: ReaderWatch.patience))
    #expect(watch.review(full, readCount: 1, now: .zero) == full && !watch.hasStalled)
    #expect(watch.review(full, readCount: 1, now: late) == Unread() && watch.hasStalled)
    #expect(watch.review(full, readCount: 2, now: late) == full && watch.hasStalled)
    #expect(watch.review(Unread(), readCount: 9, now: late) == Unread() && !watch.hasStalled)
  }
}
