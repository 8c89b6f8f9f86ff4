import GrapevineCore

/// Finds the views that a key belongs to, without visiting the others.
struct FeedTable {
  private var byKey: [NameKey: ObjectList<ViewFeed>] = [:]
  /// The views of prefixes, by the size of the prefix and then by its bytes.
  private var byPrefix: [Int: [ArraySlice<UInt8>: ObjectList<ViewFeed>]] = [:]

  var isEmpty: Bool { byKey.isEmpty && byPrefix.isEmpty }

  var prefixCount: Int { byPrefix.values.reduce(0) { $0 + $1.count } }

  var all: [ViewFeed] { Array(byKey.values.joined()) + byPrefix.values.flatMap(\.values).joined() }

  mutating func add(_ feed: ViewFeed) { change(feed.selection) { $0.append(feed) } }

  mutating func remove(_ feed: ViewFeed) { change(feed.selection) { $0.remove(feed) } }

  /// Returns the views that contain `key`.
  ///
  /// - Complexity: O(different sizes of prefixes + matching views).
  func feeds(of key: String) -> [ViewFeed] {
    var feeds = byKey[NameKey(name: key)].map(Array.init) ?? []
    guard !byPrefix.isEmpty else { return feeds }
    let bytes = Array(key.utf8)
    for (size, prefixes) in byPrefix where size <= bytes.count {
      if let matching = prefixes[bytes[..<size]] {
        for case let feed? in matching.slots { feeds.append(feed) }
      }
    }
    return feeds
  }

  private mutating func change(
    _ selection: ViewFeed.Selection,
    _ body: (inout ObjectList<ViewFeed>) -> Void
  ) {
    func change(_ stored: inout ObjectList<ViewFeed>?) {
      var feeds = stored.take() ?? ObjectList()
      body(&feeds)
      if !feeds.isEmpty { stored = feeds }
    }
    switch selection {
    case .key(let key): change(&byKey[NameKey(name: key)])
    case .prefix(let prefix):
      let bytes = ArraySlice(prefix.utf8)
      change(&byPrefix[bytes.count, default: [:]][bytes])
      if byPrefix[bytes.count]?.isEmpty == true { byPrefix[bytes.count] = nil }
    }
  }
}
