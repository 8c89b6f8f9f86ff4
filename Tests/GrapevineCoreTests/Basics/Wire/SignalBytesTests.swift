import GrapevineCore
import Testing

/// Pins the fields that have no example on the page about the wire format.
struct SignalBytesTests {
  private static let fields: [(Signal, [UInt8])] = [
    (
      .piece(Piece(hash: 7, totalSize: 0x1_0203, offset: 0x1_0001, content: 0..<1)),
      [14, 17, 0, 0, 7, 0, 0, 0, 0, 0, 0, 0, 3, 2, 1, 0, 1, 0, 1, 0, 99]
    ),
    (.wantsHints, [15, 0, 0, 0]), (.isolation(.searching), [16, 1, 0, 0, 1]),
    (.isolation(.unopposed), [16, 1, 0, 0, 2]), (.isolation(.blocked), [16, 1, 0, 0, 3]),
  ]

  @Test(arguments: fields)
  func `a signal keeps its bytes`(signal: Signal, expected: [UInt8]) {
    var bytes: [UInt8] = []
    signal.write(from: [99], to: &bytes)
    #expect(bytes == expected)
  }
}
