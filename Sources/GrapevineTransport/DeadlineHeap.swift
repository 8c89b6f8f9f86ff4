package import GrapevineCore

/// A priority queue of an event loop's deadlines, with one deadline per client.
///
/// It is a binary min-heap that tracks each client's position, so that deadlines can be changed.
package struct DeadlineHeap {
  private var nodes: [(deadline: Instant, client: ClientID)] = []
  private var positions: [ClientID: Int] = [:]

  package init() {}
}

extension DeadlineHeap {
  /// The earliest deadline, `never` if there is none.
  package var earliest: Instant { nodes.first?.deadline ?? .never }

  /// Returns whether a client has the earliest deadline; that takes no hashing.
  func begins(with client: ClientID) -> Bool { nodes.first?.client == client }

  /// Sets or replaces a client's deadline; `never` removes it.
  ///
  /// - Complexity: O(log n).
  package mutating func set(_ deadline: Instant, for client: ClientID) {
    guard let position = begins(with: client) ? 0 : positions[client] else {
      guard deadline != .never else { return }
      nodes.append((deadline, client))
      positions[client] = nodes.count - 1
      siftUp(nodes.count - 1)
      return
    }
    guard deadline != .never else {
      remove(at: position)
      return
    }
    nodes[position].deadline = deadline
    siftUp(position)
    siftDown(position)
  }

  /// Removes and returns a client whose deadline is at or before `now`; nil if there is none.
  ///
  /// - Complexity: O(log n).
  package mutating func removeDue(at now: Instant) -> ClientID? {
    guard let first = nodes.first, first.deadline <= now, first.deadline != .never else {
      return nil
    }
    // The client keeps its node, because it is about to set its next deadline.
    nodes[0].deadline = .never
    siftDown(0)
    return first.client
  }

  private mutating func remove(at position: Int) {
    swapNodes(position, nodes.count - 1)
    positions[nodes.removeLast().client] = nil
    guard position < nodes.count else { return }
    siftUp(position)
    siftDown(position)
  }

  private mutating func siftUp(_ start: Int) {
    var position = start
    while position > 0 {
      let parent = (position - 1) / 2
      guard nodes[position].deadline < nodes[parent].deadline else { return }
      swapNodes(position, parent)
      position = parent
    }
  }

  private mutating func siftDown(_ start: Int) {
    var position = start
    while true {
      let left = 2 * position + 1
      guard left < nodes.count else { return }
      let right = left + 1
      let isRightEarlier = right < nodes.count && nodes[right].deadline < nodes[left].deadline
      let child = isRightEarlier ? right : left
      guard nodes[child].deadline < nodes[position].deadline else { return }
      swapNodes(position, child)
      position = child
    }
  }

  private mutating func swapNodes(_ first: Int, _ second: Int) {
    nodes.swapAt(first, second)
    positions[nodes[first].client] = first
    positions[nodes[second].client] = second
  }
}
