import TestSupport
import Testing

private let columnLimit = 100
private let bodyLimit = 70
private let storedPropertyLimit = 15

@Suite(.computing) struct `The code` {
  /// The formatter accepts a long comment, and a long literal on a line of its own.
  @Test func `fits in 100 columns`() {
    for file in SourceTree.swiftFiles {
      expectNone(
        file.places(in: file.lines) {
          $0.utf8.count > columnLimit && $0.count > columnLimit
        }
      )
    }
  }

  /// With Swift 6.3.1, an optimized build crashes when it binds such a value.
  @Test func `keeps no closure in a task-local value`() {
    for file in SourceTree.swiftFiles where file.path.hasPrefix("Sources/") {
      expectNone(file.places(in: file.lines) { $0.hasWord("@TaskLocal") && $0.contains("->") })
    }
  }

  /// Public structs are exempt, because lists of settings and metrics may be long.
  @Test func `has no core type with more than 15 stored properties, except public structs`() {
    for file in SourceTree.swiftFiles where file.path.hasPrefix("Sources/GrapevineCore/") {
      for type in StoredProperties.all(in: file.codeLines) where !type.isPublicValue {
        #expect(type.count <= storedPropertyLimit, "\(file.path): \(type.declaration)")
      }
    }
  }

  @Test func `has no function longer than 70 lines`() {
    for file in SourceTree.swiftFiles {
      for body in Body.all(in: file.codeLines) {
        #expect(body.lineCount <= bodyLimit, "\(file.path):\(body.firstLine)")
      }
    }
  }

  /// Such a test would delay the suites that depend on real sockets and real time.
  @Test func `has no virtual-time test that uses the scheduling traits of real-time tests`() {
    for folder in ["Tests/GrapevineCoreTests", "Tests/GrapevineSimulationTests"] {
      for file in SourceTree.swiftFiles(under: folder) {
        expectNone(
          file.places(in: file.codeLines) { $0.contains(".inTurn") || $0.contains(".amongFew") }
        )
      }
    }
  }

  @Test func `has no empty file`() {
    for file in SourceTree.swiftFiles {
      #expect(!file.codeLines.allSatisfy { $0.allSatisfy(\.isWhitespace) }, "\(file.path)")
    }
  }
}

/// Tests the code reader, on which the rules above depend.
@Suite(.computing) struct `The code reader` {
  @Test(arguments: [
    (#"let a = "b { c" // d {"#, #"let a = "     "       "#),
    (#"f("\(g("{")){")"#, #"f("\(g(" ")) ")"#),
    (##"let a = #"\("{"# + "\"{""##, ##"let a = #"    "# + "   ""##),
    ("a /* { /* } */ { */ b", "a                   b"),
    ("func `a \" {`() {", "func        () {"),
    (##"#"\#(a)\(b)"#"##, ##"#"\#(a)    "#"##),
  ])
  func `blanks comments and literals`(source: String, code: String) {
    #expect(CodeReader.code(of: source) == code)
  }

  @Test func `blanks a multiline literal`() {
    let source = "a = \"\"\"\n  { \" \"\" \\\"\"\" {\n  \"\"\" {"
    #expect(CodeReader.code(of: source).filter { $0 == "{" }.count == 1)
    #expect(CodeReader.code(of: source).hasSuffix("\"\"\" {"))
  }

  @Test func `measures functions and not types`() {
    let code = """
      struct A {
        func b(
          c: Int
        ) {
          if c { }
        }
        var d: Int { 1 }
      }
      """
    let bodies = Body.all(in: code.split(separator: "\n"))
    #expect(bodies.map(\.firstLine) == [5, 2, 7])
    #expect(bodies.map(\.lineCount) == [1, 5, 1])
  }

  @Test func `counts only stored instance properties`() {
    let code = """
      package struct A<B>: C {
        private(set) var a: Int
        let b: D = { 2 }
        var d = 0 { didSet { e() } }
        static let e = 1
        var f: Int { 1 }
        var g: Int {
          let h = 1
        }
        public struct I {
          var j: Int
        }
      }
      """
    let types = StoredProperties.all(in: code.split(separator: "\n"))
    #expect(types.map(\.count) == [3, 1])
    #expect(types.map(\.isPublicValue) == [false, true])
  }

  @Test func `finds whole words only`() {
    #expect("let a = errno".hasWord("errno"))
    #expect(!"let a = errnos".hasWord("errno"))
    #expect("x as! Y".hasWord(" as! "))
    #expect("try!f()".hasWord("try!"))
    #expect(!"retry!".hasWord("try!"))
    #expect("a.values {".hasWord(".values"))
    #expect(!"a.valuesOf".hasWord(".values"))
  }

  @Test func `finds modules however they are imported`() {
    let text = """
      import A
      @_exported public import B
      package import struct C.D
      // import E
      let f = "import G"
      """
    #expect(SourceFile(path: "A.swift", text: text).imports == ["A", "B", "C"])
  }
}
