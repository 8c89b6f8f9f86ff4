import GrapevineCore
import GrapevineSimulation
import TestSupport
import Testing

@Suite(.computing) struct TraceContextTests {
  @Test(arguments: 1...5 as ClosedRange<UInt64>)
  func `each call arrives with its own context, also between calls that were skipped`(seed: UInt64)
    throws
  {
    let cluster = try MessageCluster(3, seed: seed)
    func context(of number: Int) -> [UInt8] {
      Array(repeating: UInt8(number), count: number % 3 * 500)
    }
    cluster.simulation.isolate([0])
    for number in 0..<120 {
      let timeout: Duration = number % 4 == 0 ? .milliseconds(100) : .seconds(60)
      try cluster.call(
        .ask,
        "\(number)",
        to: [0, 1, 2],
        timeout: timeout,
        context: context(of: number)
      )
    }
    try cluster.run(for: .milliseconds(300))
    cluster.simulation.healAll()
    try cluster.run(for: .seconds(30))
    #expect(cluster.calls.count == 120 + 2 * 90)
    #expect(cluster.calls.allSatisfy { $0.context == Int($0.message.text).map(context) })
    #expect(cluster.metrics(0).sendBufferSize == 0)
  }

  @Test func `a call of the largest size takes a context up to its limit`() throws {
    let (cluster, limit) = (try MessageCluster(2), CallMessage.contextSizeLimit)
    let text = MessageCluster.text(size: ClusterMessage.payloadSizeLimit)
    for size in [limit, limit + 1] {
      try cluster.call(.send, text, to: [1], context: Array(repeating: 1, count: size))
      try cluster.run(for: .seconds(5))
    }
    #expect(cluster.calls.map(\.context.count) == [limit, 0])
  }
}
