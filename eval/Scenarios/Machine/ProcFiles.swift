internal import GrapevineCommandLine
internal import GrapevineCore

/// Parses a `/proc` file, and returns the fields after the colon of each `name: …` line.
package func procFields(_ name: String, in text: String?) -> [[String]] {
  (text ?? "").split(separator: "\n").compactMap { line in
    let parts = line.split(separator: ":", maxSplits: 1)
    guard parts.count == 2, String(parts[0]).trimmed == name else { return nil }
    return parts[1].split(whereSeparator: \.isWhitespace).map(String.init)
  }
}

/// Returns the size in bytes from the `name: 123 kB` line of a `/proc` file.
///
/// Returns zero if the file has no such line.
package func procSize(_ name: String, in path: String) -> Int {
  let kibibytes = procFields(name, in: try? readFile(path)).first?.first
  return (kibibytes.flatMap { Int($0) } ?? 0) * 1_024
}
