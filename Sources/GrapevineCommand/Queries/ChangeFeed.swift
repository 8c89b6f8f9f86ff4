internal import GrapevineCommandLine
internal import GrapevineTransport

/// Polls a node for changes for `grapevine watch`, and adds notices where changes may be missing.
struct ChangeFeed {
  private let page: any PageSource
  /// The node's instance and the number of the last reported change; nil before the first response.
  private var position: (instance: String, number: Int)?
  private var isUnreachable = false

  init(page: any PageSource) { self.page = page }

  /// Polls once for new changes; throws only if the node has never responded.
  mutating func next() throws -> [JSON] {
    let answer: JSON
    do {
      let query = position.map { "after=\($0.number)&whole=true" } ?? "after=0"
      answer = try page.get("/changes?\(query)", having: "instance")
    } catch {
      guard position != nil else { throw error }
      defer { isUnreachable = true }
      return isUnreachable ? [] : [makeNotice("unreachable", "\(error); retrying")]
    }
    defer { isUnreachable = false }
    let (previous, instance) = (position, answer.word("instance"))
    position = (instance, answer.count("last") ?? 0)
    guard let previous else { return [makeNotice("watching", page.displayName)] }
    guard previous.instance == instance else {
      // A new instance restarts the numbering of changes.
      position = (instance, 0)
      return [makeNotice("restarted", "the node at \(page.displayName) is a new instance")]
    }
    var notices =
      isUnreachable ? [makeNotice("reachable", "\(page.displayName) answers again")] : []
    if let count = answer.count("missed"), count > 0 {
      let text = "changes that the node no longer keeps: \(count)"
      notices.append(makeNotice("missed", text).adding(["count": count]))
    }
    return notices + answer.list("changes")
  }

  private func makeNotice(_ kind: String, _ text: String) -> JSON {
    ["time": WallClock.millisecondsSince1970(), "kind": kind, "note": text]
  }
}
