// Some nodes of mixed-cluster.sh.
//
//   Members NAME COUNT [seed]
//
// With `seed`, its first node is the one that all others join.
import Glibc
import Grapevine

let arguments = CommandLine.arguments
var configuration = Node.Configuration()
configuration.loop = try Node.Loop()

func say(_ words: String) {
  var time = timespec()
  clock_gettime(CLOCK_REALTIME, &time)
  let line = "\(time.tv_sec * 1_000 + time.tv_nsec / 1_000_000) \(words)\n"
  write(STDOUT_FILENO, line, line.utf8.count)
}

try await withThrowingDiscardingTaskGroup { group in
  for number in 0..<(Int(arguments[2]) ?? 0) {
    let (name, isSeed) = ("\(arguments[1])-\(number)", arguments.last == "seed" && number == 0)
    configuration.name = name
    configuration.bind = "127.0.0.1:\(isSeed ? 7000 : 0)"
    let node = try Node(configuration)
    let events = node.events()
    if !isSeed { try await node.join(["127.0.0.1:7000"]) }
    say("\(name) joined")
    group.addTask {
      for await case .event(.down(let member)) in events { say("\(name) down \(member.name)") }
      withExtendedLifetime(node) {}
    }
  }
}
