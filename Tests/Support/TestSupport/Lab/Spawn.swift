package import Glibc

/// A failed system call in the test support code.
package struct SystemFailure: Error, CustomStringConvertible {
  package let call: String
  package let code: CInt

  package init(call: String, code: CInt) { (self.call, self.code) = (call, code) }

  package var description: String { "\(call): \(String(cString: strerror(code)))" }
}

/// Starts the program that the first word names, either as a path or as a name on `PATH`.
///
/// - Parameters:
///   - words: The command line, whose bytes need not be UTF-8.
///   - files: The child's descriptors from 0 on; nil closes one.
///   - variables: Additions to this process's environment, as `NAME=value`.
/// - Returns: The ID of the process, which the caller must reap.
/// - Throws: The reason why the program didn't start.
package func spawn(
  _ words: [[UInt8]],
  files: [CInt?],
  variables: [String] = []
) throws(SystemFailure) -> pid_t {
  var actions = posix_spawn_file_actions_t()
  posix_spawn_file_actions_init(&actions)
  defer { posix_spawn_file_actions_destroy(&actions) }
  for (number, file) in files.enumerated() {
    if let file {
      posix_spawn_file_actions_adddup2(&actions, file, CInt(number))
    } else {
      posix_spawn_file_actions_addclose(&actions, CInt(number))
    }
  }
  // A test run in the background, or under nohup, ignores signals that the child must not ignore.
  var (attributes, signals) = (posix_spawnattr_t(), sigset_t())
  posix_spawnattr_init(&attributes)
  defer { posix_spawnattr_destroy(&attributes) }
  sigfillset(&signals)
  posix_spawnattr_setsigdefault(&attributes, &signals)
  posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGDEF))
  let arguments = words.map { strdup(($0 + [0]).map(CChar.init(bitPattern:))) }
  let added = variables.map { strdup($0) }
  defer { for text in arguments + added { free(text) } }
  var environment = added
  while let variable = environ[environment.count - added.count] { environment.append(variable) }
  let name = String(decoding: words[0], as: UTF8.self)
  var id: pid_t = 0
  let code = posix_spawnp(&id, name, &actions, &attributes, arguments + [nil], environment + [nil])
  guard code == 0 else { throw SystemFailure(call: "start of \(name)", code: code) }
  return id
}

/// Starts a program whose standard input and output are one socket, which the caller must close.
package func spawnOnSocket(_ words: [String]) throws(SystemFailure) -> (id: pid_t, socket: CInt) {
  var ends: [CInt] = [-1, -1]
  let type = CInt(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue)
  guard socketpair(AF_UNIX, type, 0, &ends) == 0 else {
    throw SystemFailure(call: "socketpair", code: errno)
  }
  defer { close(ends[1]) }
  do {
    return (try spawn(words.map { Array($0.utf8) }, files: [ends[1], ends[1]]), ends[0])
  } catch {
    close(ends[0])
    throw error
  }
}

/// Returns the path of a program of this package, which is built beside the test runner.
package func builtProgram(_ name: String) throws(SystemFailure) -> String {
  var path = [CChar](repeating: 0, count: Int(PATH_MAX))
  let count = readlink("/proc/self/exe", &path, path.count)
  guard count > 0 else { throw SystemFailure(call: "readlink", code: errno) }
  let runner = String(decoding: path[..<count].map(UInt8.init(bitPattern:)), as: UTF8.self)
  return runner.split(separator: "/").dropLast().reduce("") { "\($0)/\($1)" } + "/\(name)"
}
