import GrapevineCore
import GrapevineRequests
import Testing

struct FormatTests {
  @Test func `Requests and replies keep their format`() {
    let request = ShardRequest(shardCount: 258, key: "é", depth: 3, body: [7])
    #expect(request.bytes == [2, 1, 2, 0, 3, 0xC3, 0xA9, 7])
    #expect(ShardRequest(request.bytes) == request)
    for size in 0..<7 { #expect(ShardRequest(Array(request.bytes[..<size])) == nil) }
    #expect(ShardRequest([1, 0, 1, 0, 0, 0xFF]) == nil)
    let replies = [[0, 7], [1, 65], [2], []].map(ShardReply.init)
    #expect(replies == [.answer([7]), .refusal("A"), nil, nil])
    // The XXH64 of no bytes is 0xEF46DB3751D8E999.
    #expect(ShardRequest(shardCount: 4_096, key: "", depth: 0, body: []).shard == 0x999)
  }

  @Test func `A chain precedes the trace's fields, and displaces only whole ones`() {
    var chain = CallChain()
    let trace = Array("id\07\0".utf8)
    #expect(chain.context(withTrace: trace) == trace && CallChain(context: trace) == chain)
    for call: CallID in [10, 255] { chain.append(call) }
    let baggage = [66, 0] + [UInt8](repeating: 65, count: 1_010) + [0]
    let context = chain.context(withTrace: trace + baggage)
    #expect(context == "grapevine-chain\0a,ff\0".utf8 + trace)
    #expect(CallChain(context: context) == chain)
  }

  @Test(arguments: [0, 1]) func `A chain remembers a limited number of requests`(excess: Int) {
    var chain = CallChain()
    for call in 0..<CallChain.limit + excess { chain.append(CallID(call)) }
    #expect(chain.contains(0) == (excess == 0) && chain.contains(1))
  }
}
