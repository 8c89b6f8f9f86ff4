internal import GrapevineCommandLine
internal import GrapevineCore

/// The words behind the colon, for each line `name: …` of a file in `/proc`.
package func systemWords(_ name: String, in text: String?) -> [[String]] {
  (text ?? "").split(separator: "\n").compactMap { line in
    let parts = line.split(separator: ":", maxSplits: 1)
    guard parts.count == 2, String(parts[0]).trimmed == name else { return nil }
    return parts[1].split(whereSeparator: \.isWhitespace).map(String.init)
  }
}

/// The bytes that a file in `/proc` states in a line `name: 123 kB`; zero if there is none.
package func systemSize(_ name: String, in path: String) -> Int {
  let kibibytes = systemWords(name, in: try? readFile(path)).first?.first
  return (kibibytes.flatMap { Int($0) } ?? 0) * 1_024
}
