import GrapevineCore

/// Filters members by the query of `/members`, such as `?state=live,down&has=role=web`.
package struct MemberFilter {
  package static let states = ["live", "suspected", "leaving", "down", "left"]

  private let states: [String]
  private let keys: [(key: String, value: String?)]

  init(_ request: HTTPRequest) throws(HTTPResponse) {
    states = request.values(of: "state").flatMap { $0.split(separator: ",").map(String.init) }
    keys = request.values(of: "has").map(Self.condition)
    if let unknown = states.first(where: { !Self.states.contains($0) }) {
      let valid = Self.states.joined(separator: ", ")
      throw .error(.badRequest, "there is no state “\(unknown)”: the states are \(valid)")
    }
  }

  /// Splits `KEY` or `KEY=VALUE`.
  package static func condition(_ text: String) -> (key: String, value: String?) {
    let parts = text.utf8.split(separator: 0x3D, maxSplits: 1, omittingEmptySubsequences: false)
      .map { String(decoding: $0, as: UTF8.self) }
    return (parts[0], parts.dropFirst().first)
  }

  var isEmpty: Bool { states.isEmpty && keys.isEmpty }

  /// Returns the member's entries for the keys that the query names.
  func entries(of member: Member, _ engine: Engine) -> [Entry] {
    Set(keys.map(\.key)).sorted().compactMap { engine.entry($0, of: member.name) }
  }

  /// Returns whether the member is in one of the states and has all of the keys.
  func matches(_ member: Member, inState state: String, _ engine: Engine) -> Bool {
    (states.isEmpty || states.contains(state))
      && keys.allSatisfy { key, value in
        guard let entry = engine.entry(key, of: member.name) else { return false }
        return value.map { entry.value.elementsEqual($0.utf8) } ?? true
      }
  }
}
