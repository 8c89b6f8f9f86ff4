/// State kept for each node's current process.
struct PerNode<State> {
  private var states: [State] = []

  init() {}

  /// Sets the initial state for a node's first or restarted process.
  mutating func reset(_ node: Int, _ state: State) {
    if node == states.count {
      states.append(state)
    } else {
      states[node] = state
    }
  }

  subscript(node: Int) -> State {
    _read { yield states[node] }
    _modify { yield &states[node] }
  }
}
