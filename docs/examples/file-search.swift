import Grapevine

/// A client asks all stores who has a file, and fetches it from one that does.
@main
struct Search {
  struct NoSuchFile: Error {}

  static func main() async throws {
    let client = try start("client")
    var stores: [Node] = []
    for (name, files) in [("store-1", [:]), ("store-2", ["a.txt": "hello"]), ("store-3", [:])] {
      let store = try start(name)
      try store.set("role", "store")
      try store.answer("has") { files[$0.text] == nil ? "no" : "yes" }
      try store.answer("read") { request in
        guard let content = files[request.text] else { throw NoSuchFile() }
        return content
      }
      try await store.join([client.address.description])
      try await client.waitForKeys(["role"], of: name)
      stores.append(store)
    }
    stores[2].close()  // without a word, as a crash

    let answers = try await client.ask("has", "a.txt", to: .having("role", "store"))
    for await answer in answers where answer.text == "yes" {
      for await file in try await client.ask("read", "a.txt", to: .named([answer.sender.name])) {
        print("\(file.sender.name) has a.txt: \(file.text)")
      }
    }
    for failure in answers.unanswered { print("no answer: \(failure)") }
    for node in [client] + stores { node.close() }
  }

  static func start(_ name: String) throws -> Node {
    var configuration = Node.Configuration()
    configuration.bind = "127.0.0.1:0"
    configuration.name = name
    return try Node(configuration)
  }
}
