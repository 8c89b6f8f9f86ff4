import GrapevineCore
import Testing

@Suite struct `A state error` {
  @Test(arguments: [
    (StateError.emptyKey, "a key must have at least 1 byte"),
    (
      .keyTooLong(key: String(repeating: "k", count: 1_025), size: 1_025, limit: 1_024),
      "the key “\(String(repeating: "k", count: 40))…” has 1025 bytes: at most 1024 are allowed"
    ),
    (
      .reservedKey(key: "grapevine:leaving"),
      "the key “grapevine:leaving” begins with “grapevine:”, which is reserved"
    ),
    (
      .valueTooLarge(key: "logo", size: 1_048_577, limit: 1_048_576),
      "the value of “logo” has 1048577 bytes: at most 1048576 are allowed"
    ),
    (
      .tooManyEntries(limit: 1_000_000),
      "a member holds at most 1000000 entries; deleted ones do not count"
    ),
    (
      .timeToLiveNotPositive(key: "lease", timeToLive: .seconds(-2)),
      "the time to live of “lease” is -2.0 seconds: it must be positive"
    ),
    (.hasLeft, "the node has left: its state can't change any more"),
    (
      .nameTaken(by: MemberID(name: "web-1", generation: 8)),
      "the live member web-1#8 has this node's name: restart this node under another"
    ),
  ])
  func `describes the problem and names the offending value`(error: StateError, text: String) {
    #expect(error.description == text)
    #expect("\(error)" == text)
  }

  @Test func `escapes terminal control characters`() {
    let error = StateError.reservedKey(key: "grapevine:\u{1b}\r")
    #expect(error.description.hasPrefix(#"the key “grapevine:\u{1b}\r” begins"#))
  }
}

@Suite struct `A change` {
  @Test func `with a string value stores its UTF-8 bytes`() {
    #expect(Change.set("k", to: "é") == .set(key: "k", value: [0xC3, 0xA9], timeToLive: nil))
    #expect(Change.set("k", to: "") == .set(key: "k", value: []))
    #expect(Change.set("k", to: "") != .delete(key: "k"))
  }

  @Test func `with a number or Boolean stores it as text`() {
    #expect(Change.set("k", to: 3) == .set("k", to: "3"))
    #expect(Change.set("k", to: 0.5) == .set("k", to: "0.5"))
    #expect(Change.set("k", to: true) == .set("k", to: "true"))
  }

  @Test func `distinguishes two Unicode spellings of a key`() {
    #expect(Change.delete(key: "\u{E9}") != .delete(key: "e\u{301}"))
    #expect(Change.set("\u{E9}", to: "") != .set("e\u{301}", to: ""))
  }
}
