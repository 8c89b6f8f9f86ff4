internal import EvalScenarios
internal import GrapevineCommandLine
internal import GrapevineCore

// Benchmarks of encoding and decoding stream frames.
extension Benchmark {
  static let frameBenchmarks = [
    Benchmark("wire.frame.encode", times: 1_024, each: (frameSize, "bytes")) {
      let payload = [UInt8](repeating: 7, count: frameSize)
      return { loop($0) { _ in FrameKind.delta.frame(payload[...], isContinued: false).count } }
    },
    Benchmark("wire.frame.decode", times: 1_024, each: (frameSize, "bytes")) {
      let payload = [UInt8](repeating: 7, count: frameSize)
      let frame = FrameKind.delta.frame(payload[...], isContinued: false)
      var assembler = FrameAssembler(messageLimit: FrameKind.payloadLimit)
      return { count in try loop(count) { _ in try decodeFrame(frame, &assembler).count } }
    },
    Benchmark("wire.hello.encode", times: 4_096, each: (1, "frames")) {
      { count in loop(count) { hello(instance: UInt64($0)).count } }
    },
    Benchmark("wire.hello.decode", times: 4_096, each: (1, "frames")) {
      let frame = hello(instance: 1)
      var assembler = FrameAssembler(messageLimit: FrameKind.payloadLimit)
      return { count in
        try loop(count) { _ in
          let payload = try decodeFrame(frame, &assembler)
          var reader = WireReader(0..<payload.count)
          let instance = try Hello.read(payload.span, &reader).instance
          return try instance &+ Section.read(payload.span, &reader).key.rawValue
        }
      }
    },
  ]

  private static let frameSize = 16_384

  private static func decodeFrame(_ frame: [UInt8], _ assembler: inout FrameAssembler) throws
    -> [UInt8]
  {
    var offset = 0
    guard let message = try assembler.next(frame.span, &offset) else {
      throw CommandError("a frame is not a message")
    }
    return message.payload
  }

  /// Encodes a `Hello` frame with the stream's purpose and the sender's identity.
  private static func hello(instance: UInt64) -> [UInt8] {
    var payload: [UInt8] = []
    Hello(label: 7, purpose: .sync, instance: instance).write(to: &payload)
    let head = Section.begin(helloSender.key, in: &payload)
    Section.write(identity: helloSender.id, to: &payload)
    Section.write(helloSender.claim(now: Sample.startTime), to: &payload)
    Section.end(head, in: &payload)
    return FrameKind.hello.frame(payload[...], isContinued: false)
  }

  private static let helloSender = Sample.record(1)
}
