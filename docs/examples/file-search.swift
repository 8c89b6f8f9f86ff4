import Grapevine

/// A client asks all stores who has a file, and fetches it from one that does.
@main
struct Search {
  struct NoSuchFile: Error {}

  static let has = ClusterQuestion<String, Bool>("has")
  static let read = ClusterQuestion<String, String>("read")

  static func main() async throws {
    let client = try start("client")
    var stores: [Node] = []
    for (name, files) in [("store-1", [:]), ("store-2", ["a.txt": "hello"]), ("store-3", [:])] {
      let store = try start(name)
      try store.set("role", "store")
      try store.answer(has) { path, _ in files[path] != nil }
      try store.answer(read) { path, _ in
        guard let content = files[path] else { throw NoSuchFile() }
        return content
      }
      try await store.join([client.address.description])
      try await client.waitForKeys(["role"], of: name)
      stores.append(store)
    }
    stores[2].close()  // without a word, as a crash

    let answers = try await client.ask(has, "a.txt", to: .having("role", "store"))
    for await (store, hasFile) in answers where hasFile {
      print("\(store.name) has a.txt:", try await client.ask(read, "a.txt", to: store.name))
    }
    for failure in answers.unanswered { print("no answer: \(failure)") }
    for node in [client] + stores { node.close() }
  }

  static func start(_ name: String) throws -> Node {
    try Node(Node.Configuration(name: name, bind: "127.0.0.1:0"))
  }
}
