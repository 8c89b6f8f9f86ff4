import Glibc
import GrapevineSharding
import Testing

/// The test vectors printed by `Vectors/generate.c`, which also documents their format.
struct VectorFile {
  /// An input and its expected result.
  struct Pair<Input> {
    let input: Input
    let result: UInt64
  }

  /// The expected placement of a key.
  struct Place {
    let algorithm: Algorithm
    let key: String
    let nodes: [String]
    /// The leading owners in order of preference, as indices into `nodes`.
    let owners: [Int]
  }

  private(set) var keys: [Pair<String>] = []
  private(set) var scores: [Pair<UInt64>] = []
  private(set) var secondKeys: [Pair<UInt64>] = []
  private(set) var places: [Place] = []

  init() throws {
    var nodes: [String] = []
    for line in try Self.read().split(separator: UInt8(ascii: "\n")) {
      let words = line.split(separator: UInt8(ascii: " "), omittingEmptySubsequences: false)
        .map { String(decoding: $0, as: UTF8.self) }
      switch words[0] {
      case "key": keys.append(Pair(input: words[2], result: try Self.number(words[1])))
      case "score": scores.append(try Self.pair(words))
      case "second": secondKeys.append(try Self.pair(words))
      case "nodes": nodes = Array(words.dropFirst())
      case "place":
        places.append(
          Place(
            algorithm: try #require(Algorithm(rawValue: words[1])),
            key: words[2],
            nodes: nodes,
            owners: try words.dropFirst(3).map { try #require(Int($0)) }
          )
        )
      default: Issue.record("a line begins with \(words[0])")
      }
    }
  }

  private static func pair(_ words: [String]) throws -> Pair<UInt64> {
    Pair(input: try number(words[1]), result: try number(words[2]))
  }

  private static func number(_ digits: String) throws -> UInt64 {
    try #require(UInt64(digits, radix: 16))
  }

  private static func read(path: String = #filePath) throws -> [UInt8] {
    let folder = path.split(separator: "/").dropLast(2).reduce("") { "\($0)/\($1)" }
    let file = "\(folder)/Vectors/vectors.txt"
    let stream = try #require(fopen(file, "r"), "\(file) can't be read")
    defer { fclose(stream) }
    var bytes: [UInt8] = []
    var byte = fgetc(stream)
    while byte != EOF {
      bytes.append(UInt8(truncatingIfNeeded: byte))
      byte = fgetc(stream)
    }
    return bytes
  }
}
