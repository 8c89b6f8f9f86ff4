import Grapevine

// MemberWatcher PORT prints what the other members do. Type commands to change its own keys.
struct Printer {}

extension Printer: Watcher {
  func didJoin(_ member: MemberID) { print(member.name, "joined") }
  func didLeave(_ member: MemberID) { print(member.name, "left") }
  func didGoDown(_ member: MemberID) { print(member.name, "is down") }
  func didComeUp(_ member: MemberID) { print(member.name, "is up") }
  func didReplace(_ old: MemberID, by new: MemberID) { print(new.name, "restarted") }

  func didSet(_ entry: Entry, of member: MemberID) {
    print(member.name, "set \(entry.key) to \(entry.text), version \(entry.version)")
  }

  func didDelete(_ key: String, version: Version, of member: MemberID) {
    print(member.name, "deleted \(key), version \(version)")
  }
}

let port = CommandLine.arguments.dropFirst().first ?? "7000"
let node = try Node(Node.Configuration(name: "node-\(port)", bind: "127.0.0.1:\(port)"))
node.watch(Printer())
try await node.join(["127.0.0.1:7000"])

let usage = "commands: set KEY VALUE [SECONDS], delete KEY, leave"
print(usage)
while let words = readLine()?.split(separator: " ").map(String.init), words != ["leave"] {
  do {
    if words.count == 3, words[0] == "set" {
      try node.set(words[1], words[2])
    } else if words.count == 4, words[0] == "set", let seconds = Int(words[3]) {
      try node.set(words[1], words[2], timeToLive: .seconds(seconds))
    } else if words.count == 2, words[0] == "delete" {
      try node.delete(words[1])
    } else {
      print(usage)
    }
  } catch {
    print(error)
  }
}

try await node.leave()
node.close()
