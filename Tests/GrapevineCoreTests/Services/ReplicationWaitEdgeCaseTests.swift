import GrapevineCore
import Testing

/// Tests edge cases of replication waits.
struct ReplicationWaitEdgeCaseTests {
  @Test func `a node that gives up its name finishes its replication waits`() {
    var stage = Stage(2)
    let deadline = stage.now + .seconds(5)
    let ticket = stage.engine.beginReplicationWait(upTo: 1, deadline: deadline, now: stage.now)
    let stream = stage.engine.streamAccepted(from: FakePeer.endpoint, now: stage.now)
    let twin = FakePeer(id: MemberID(name: "node", generation: 2))
    stage.engine.hear(stream, twin.hello(), now: stage.now)
    stage.run(for: .seconds(10))
    let outcomes = (stage.events.map(\.event) + stage.engine.pulledEvents()).compactMap { event in
      if case .replicationFinished(ticket, let missing) = event { missing.count } else { nil }
    }
    #expect(outcomes == [2])
  }

  @Test func `a wait continues after a reply from a member outside the current batch`() throws {
    var stage = Stage(65, warmUp: .zero)
    let last = try #require((0..<65).max { stage.key($0) < stage.key($1) })
    _ = stage.engine.beginReplicationWait(upTo: 1, deadline: .never, now: stage.now)
    stage.run(for: .milliseconds(6))
    let request = try #require(stage.packets(.request).first)
    #expect(stage.packets(.request).count == 64)
    var reader = WireReader(PacketHeader.size..<request.bytes.count)
    let sequence = try Inquiry.readRequest(request.bytes.span, &reader).sequence
    var body: [UInt8] = []
    Inquiry.write(.version(1), sequence, to: &body)
    stage.send(last, .reply, body)
    stage.run(for: .seconds(1))
    #expect(stage.packets(.request).count > 64)
  }
}
