/// Counts a type's stored properties, relying on the indentation of formatted code.
struct StoredProperties {
  let declaration: Substring
  private(set) var count = 0

  var isPublicValue: Bool { declaration.hasPrefix("public struct") }

  /// Finds all types declared in `lines`, whose comments and literals must already be blanked.
  static func all(in lines: [Substring]) -> [StoredProperties] {
    var types: [StoredProperties] = []
    var open: [(type: Int, indentation: Int)] = []
    for line in lines {
      let text = line.drop { $0 == " " }
      let indentation = line.count - text.count
      while let last = open.last, indentation <= last.indentation, !text.isEmpty {
        open.removeLast()
      }
      if ["actor", "class", "enum", "struct"].contains(where: { text.hasWord("\($0) ") }),
        text.hasSuffix("{"), !text.hasWord("func")
      {
        open.append((types.count, indentation))
        types.append(StoredProperties(declaration: text))
      } else if let last = open.last, indentation == last.indentation + 2, isStored(text) {
        types[last.type].count += 1
      }
    }
    return types
  }

  private static func isStored(_ line: Substring) -> Bool {
    let words = line.prefix { $0 != "=" && $0 != ":" }.split(separator: " ")
    guard words.contains("let") || words.contains("var"), !words.contains("static") else {
      return false
    }
    guard let brace = line.firstIndex(of: "{") else { return true }
    return line[..<brace].contains("=")
  }
}
