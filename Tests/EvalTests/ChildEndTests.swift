import TestSupport
import Glibc
import GrapevineCore
import Testing

@testable import EvalScenarios
@testable import GrapevineCommandLine
@testable import eval

/// Tests that `eval` leaves nothing behind when it or its parent is killed.
@Suite(.inTurn, .serialized, .timeLimit(.minutes(1))) struct ChildEndTests {
  private var libraries: [String] {
    getenv("LD_LIBRARY_PATH").map { ["LD_LIBRARY_PATH=\(String(cString: $0))"] } ?? []
  }

  /// Waits up to 20 s.
  private func waits(until isSo: () throws -> Bool) rethrows -> Bool {
    let end = MachineClock.now + .seconds(20)
    while MachineClock.now < end {
      if try isSo() { return true }
      MachineClock.sleep(.milliseconds(10))
    }
    return false
  }

  @Test func `a child exits when its parent is killed`() throws {
    let folder = try TemporaryFolder()
    let number = "\(folder.path)/number"
    let script = """
      GRAPEVINE_EVAL_PARENT=$$ '\(try builtProgram("eval"))' exits --member-of none &
      echo $! >\(number)
      wait
      """
    let parent = try ChildProgram(
      ["/bin/sh", "-c", script],
      environment: libraries
    )
    // The child prints "ready" only after it has arranged to exit with its parent.
    #expect(waits { parent.output.contains("ready") })
    let child = try #require(Int(readFile(number).filter(\.isNumber)))
    #expect(ProcessMemory.resident(of: child) > 0)
    parent.kill()
    #expect(waits { ProcessMemory.resident(of: child) == 0 })
  }

  @Test func `a child exits immediately if its parent is already gone`() throws {
    let child = try ChildProgram(
      [try builtProgram("eval"), "--help"],
      environment: libraries + ["GRAPEVINE_EVAL_PARENT=0"]
    )
    #expect(child.wait() == 1)
    #expect(child.output == "")
  }

  @Test(.slow, arguments: [SIGHUP, SIGINT, SIGTERM])
  func `no temporary folder or child process remains after a signal`(signal: CInt) throws {
    let inside = try TemporaryFolder()
    let program = try builtProgram("eval")
    // A test run in the background, or under nohup, ignores some of these signals.
    let child = try ChildProgram(
      ["/usr/bin/env", "--default-signal", program] + ["exits", "--nodes=3"],
      environment: libraries + ChildProgram.inherited(["PATH"]) + ["TMPDIR=\(inside.path)"]
    )
    let number = child.pid
    #expect(waits { entries(inside.path).count == 3 && children(of: number).count == 3 })
    let grandchildren = children(of: number)
    #expect(kill(pid_t(number), signal) == 0)
    #expect(child.wait() == 128 + signal)
    #expect(entries(inside.path).isEmpty)
    #expect(waits { grandchildren.allSatisfy { ProcessMemory.resident(of: $0) == 0 } })
  }

  private func entries(_ path: String) -> [String] {
    guard let folder = opendir(path) else { return [] }
    defer { closedir(folder) }
    var names: [String] = []
    while let entry = readdir(folder) {
      let name = withUnsafePointer(to: &entry.pointee.d_name) { name in
        name.withMemoryRebound(to: CChar.self, capacity: 256) { String(cString: $0) }
      }
      if !name.hasPrefix(".") { names.append(name) }
    }
    return names
  }

  private func children(of number: Int) -> [Int] {
    let text = (try? readFile("/proc/\(number)/task/\(number)/children")) ?? ""
    return text.split(separator: " ").compactMap { Int($0) }
  }
}
