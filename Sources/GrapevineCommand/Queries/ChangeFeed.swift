internal import GrapevineCommandLine
internal import GrapevineTransport

/// The changes that a node sees from now on, and notes wherever some may be missing.
struct ChangeFeed {
  private let page: any PageSource
  /// The node's life, and its last change that was told; nil before the first answer.
  private var position: (instance: String, number: Int)?
  private var isUnreachable = false

  init(page: any PageSource) { self.page = page }

  /// Asks once for what is new; throws only if the node has never answered.
  mutating func next() throws -> [JSON] {
    let answer: JSON
    do {
      answer = try page.get("/changes?after=\(position?.number ?? 0)", having: "instance")
    } catch {
      guard position != nil else { throw error }
      defer { isUnreachable = true }
      return isUnreachable ? [] : [note("unreachable", "\(error); retrying")]
    }
    defer { isUnreachable = false }
    let (former, instance) = (position, answer.word("instance"))
    position = (instance, answer.count("last") ?? 0)
    guard let former else { return [note("watching", page.place)] }
    guard former.instance == instance else {
      // The new life counts from the start.
      position = (instance, 0)
      return [note("restarted", "the node at \(page.place) is a new instance")]
    }
    var notes = isUnreachable ? [note("reachable", "\(page.place) answers again")] : []
    if let count = answer.count("missed"), count > 0 {
      let text = "changes that the node no longer keeps: \(count)"
      notes.append(note("missed", text).adding(["count": count]))
    }
    return notes + answer.list("changes")
  }

  private func note(_ kind: String, _ text: String) -> JSON {
    ["time": WallClock.millisecondsSince1970(), "kind": kind, "note": text]
  }
}
