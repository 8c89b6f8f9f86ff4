import TestSupport
import Testing

@Suite(.computing) struct `A documentation page` {
  @Test func `has one title, at its top`() {
    for page in SourceTree.pages {
      let titles = page.prose.filter { $0.hasPrefix("# ") }
      #expect(titles.count == 1, "\(page.path)")
      #expect(page.lines.first?.hasPrefix("# ") == true, "\(page.path)")
    }
  }

  @Test func `links to files and headings that exist`() {
    for page in SourceTree.pages {
      for target in page.links where !target.contains("://") && !target.hasPrefix("mailto:") {
        let parts = target.split(separator: "#", maxSplits: 1, omittingEmptySubsequences: false)
        let path = parts[0].isEmpty ? page.path : page.resolve(String(parts[0]))
        #expect(SourceTree.exists(path), "\(page.path) links to \(target)")
        guard parts.count == 2, let other = SourceTree.file(path) else { continue }
        #expect(other.anchors.contains(String(parts[1])), "\(page.path) links to \(target)")
      }
    }
  }

  @Test func `is in the index, and in a folder that CI reads`() {
    let indexes = ["docs/README.md", "docs/internals/README.md"].compactMap(SourceTree.file)
    let listed = indexes.flatMap { $0.links.map($0.resolve) } + ["docs/README.md"]
    let paths = SourceTree.pages.map(\.path).filter { $0.hasPrefix("docs/") }
    #expect(paths.count > 20)
    expectNone(paths.filter { !listed.contains($0) })
    // `.ci/snippets` and `.ci/commands` look only one folder deep.
    expectNone(paths.filter { $0.split(separator: "/").count > 3 })
  }

  @Test func `exists if code names it, with the heading that the code names`() {
    let mentions = SourceTree.swiftFiles.filter { $0.text.hasWord("docs/") }.flatMap { file in
      file.lines.filter { $0.hasWord("docs/") }
        .flatMap { $0.matches(of: /(docs\/[\w\/-]+\.md)(?:#([\w-]+))?/) }
        .map { (file, $0) }
    }
    #expect(mentions.count > 10)
    for (file, mention) in mentions {
      let page = SourceTree.file(String(mention.1))
      let exists = mention.2.map { page?.anchors.contains(String($0)) == true } ?? (page != nil)
      #expect(exists, "\(file.path) names \(mention.0)")
    }
  }

  @Test func `invokes eval with a command that can be pasted into a shell`() {
    // A line that starts with `eval` would run the shell builtin.
    for page in SourceTree.pages {
      expectNone(page.places(in: page.lines) { $0.hasPrefix("eval ") })
    }
  }

  @Test func `names each program of docs/examples in the index`() throws {
    let index = try #require(SourceTree.file("docs/README.md"))
    let manifest = try #require(SourceTree.file("Tests/Consumer/Package.swift"))
    let programs = SourceTree.files(under: "docs/examples") { $0.hasSuffix(".swift") }
    #expect(programs.count >= 4)
    for program in programs {
      #expect(index.text.contains("](examples/\(program.name))"), "\(program.path)")
      #expect(manifest.text.contains("\"\(program.name)\""), "\(program.path)")
    }
  }
}

@Suite(.computing) struct `The repository` {
  @Test func `ignores build products`() throws {
    let ignored = try #require(SourceTree.file(".gitignore")).lines
    #expect(ignored.contains(".build*/"))
    #expect(ignored.contains("Package.resolved"))
  }

  @Test func `runs the README's test command in CI`() throws {
    let command = "swift test --quiet --disable-xctest"
    let readme = try #require(SourceTree.file("README.md"), "there is no README.md")
    #expect(readme.text.contains(command))
    let script = try #require(SourceTree.file(".ci/stages/test.sh"))
    #expect(!script.places(in: script.lines) { $0.hasSuffix(" " + command) }.isEmpty)
  }

  @Test func `documents exactly the metrics that the code exports`() throws {
    let code = SourceTree.swiftFiles(under: "Sources/Grapevine/Diagnostics/Metrics")
      .flatMap { $0.text.split(separator: "\"") }
    let page = try #require(SourceTree.file("docs/operations/metrics.md")).text
      .split { !($0.isLetter || $0.isNumber || $0 == "_") }
    let told = Set(code.filter { $0.hasPrefix("grapevine_") })
    let documented = Set(page.filter { $0.hasPrefix("grapevine_") && !$0.hasSuffix("_") })
    #expect(told.count > 40)
    #expect(told == documented, "\(told.symmetricDifference(documented).sorted())")
  }

  @Test func `uses every mutation, and checks the mutation trait in only one file`() throws {
    let home = "Sources/GrapevineCore/Basics/Support/Mutation.swift"
    let faults = try #require(SourceTree.file(home)).lines
      .filter { $0.contains(" case ") && $0.contains(" = \"") }
      .compactMap { $0.split(separator: " ").dropFirst().first }
    #expect(faults.count >= 10)
    let others = SourceTree.swiftFiles(under: "Sources", "eval/Trials").filter { $0.path != home }
    for fault in faults {
      #expect(others.contains { $0.text.hasWord("Mutation.\(fault).isEnabled") }, "\(fault)")
    }
    #expect(!others.contains { $0.text.hasWord("#if PlantedFaults") })
  }
}

extension SourceFile {
  /// The lines outside of code blocks.
  fileprivate var prose: [Substring] {
    var isCode = false
    return lines.filter { line in
      if line.drop(while: { $0 == " " }).hasPrefix("```") { isCode.toggle() }
      return !isCode
    }
  }

  /// The targets of the page's inline links.
  fileprivate var links: [String] {
    prose.flatMap { line in
      let text = line.split(separator: "`", omittingEmptySubsequences: false).enumerated()
        .map { $0.offset % 2 == 0 ? $0.element : "" }.joined()
      return text.split(separator: "](").dropFirst().compactMap { rest in
        rest.firstIndex(of: ")").map { String(rest[..<$0]) }
      }
    }
  }

  /// The anchors of the page's headings, as GitHub generates them.
  fileprivate var anchors: [String] {
    prose.filter { $0.hasPrefix("#") }.map { heading in
      String(
        heading.drop { $0 == "#" }.dropFirst().lowercased().compactMap { letter in
          letter == " "
            ? "-" : letter.isLetter || letter.isNumber || "-_".contains(letter) ? letter : nil
        }
      )
    }
  }

  /// Converts a link target relative to this page into a path from the package root.
  fileprivate func resolve(_ target: String) -> String {
    var folders = path.split(separator: "/").dropLast()
    for part in target.split(separator: "/") where part != "." {
      if part == ".." { _ = folders.popLast() } else { folders.append(part) }
    }
    return folders.joined(separator: "/")
  }
}
