import Foundation
import Grapevine
import ServiceLifecycle

/// Sends a line to the driver, without buffering.
func emit(_ line: String) {
  try? FileHandle.standardOutput.write(contentsOf: Data("\(line)\n".utf8))
}

/// Stands in for an HTTP server, and finishes its requests when the driver closes standard input.
struct FrontEnd: Service {
  let node: Node
  let writers: Writers

  func run() async throws {
    let (lines, input) = AsyncStream.makeStream(of: String.self)
    Thread.detachNewThread {
      while let line = readLine() { input.yield(line) }
      input.finish()
    }
    await withDiscardingTaskGroup { group in
      for await line in lines {
        let words = line.split(separator: " ").map(String.init)
        group.addTask {
          if line == "report" { await writers.report() } else { await add(words[1], to: words[0]) }
        }
      }
    }
    // A service that returns before the shutdown makes its group fail.
    if Shop.usesNodeService { try await gracefulShutdown() }
  }

  private func add(_ item: String, to cart: String) async {
    // Some callers give up before a fault ends, so that requests also fail as not handled.
    let timeout = Duration.seconds(item.hasSuffix("0") ? 1 : 10)
    do {
      emit("ok \(item) \(try await node.ask(Shop.carts, item, key: cart, timeout: timeout))")
    } catch {
      emit("\(error.mayHaveBeenHandled ? "unknown" : "unhandled") \(item) \(error)")
    }
  }
}
