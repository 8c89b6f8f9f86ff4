import Glibc

/// A shell that runs commands as root in its own network, mount and PID namespaces.
///
/// If this process isn't root, the shell also gets a user namespace. Everything that the commands
/// create, including daemons, disappears with the shell. The shell exits when its input closes,
/// even if this process is killed.
final class LabShell {
  private let process: (id: pid_t, socket: CInt)
  private var commandCount: Int = 0
  private let isRoot = getuid() == 0

  /// The timeout for a command in milliseconds; commands normally take only a few.
  private static let patience: CInt = 20_000

  init() throws(NoLab) {
    let users = isRoot ? [] : ["--user", "--map-root-user"]
    do {
      let namespaces = ["--mount", "--net", "--pid", "--fork", "--kill-child"]
      process = try spawnOnSocket(["unshare"] + users + namespaces + ["sh"])
    } catch {
      throw NoLab(reason: "\(error)")
    }
    // Debian keeps tc and dnsmasq outside of an ordinary user's PATH.
    try run("PATH=$PATH:/usr/sbin:/sbin")
    // Mount an empty `/run`, so that no name collides with the host's and none is left behind.
    try run("mount -t tmpfs lab /run && mkdir /run/netns && ip link set lo up")
  }

  deinit {
    close(process.socket)
    kill(process.id, SIGKILL)
    waitpid(process.id, nil, 0)
  }
}

/// The reason why the network lab can't run on this machine.
package struct NoLab: Error, CustomStringConvertible {
  package let reason: String

  package init(reason: String) { self.reason = reason }

  package var description: String {
    """
    \(reason)
    Tests of the network make network namespaces of their own. They need Linux with veth, bridge, \
    tbf and BPF classifiers, the right to make namespaces (root, or a system that lets its users), \
    and the commands ip and tc (iproute2), unshare, nsenter and mount (util-linux).
    """
  }
}

extension LabShell {
  /// Runs a command to completion and returns its output.
  @discardableResult
  func run(_ command: String) throws(NoLab) -> String {
    commandCount += 1
    let mark = "end of \(commandCount):"
    let line = "{ \(command)\n} </dev/null 2>&1; echo \"\(mark) $?\"\n"
    _ = send(process.socket, line, line.utf8.count, CInt(MSG_NOSIGNAL))
    return try readOutput(until: mark, of: command)
  }

  /// Returns a command prefix that runs a program in the network namespace of `host`.
  ///
  /// With `sharesMounts`, the program also enters the mount namespace that all hosts share.
  func launcher(in host: String, sharesMounts: Bool = false) -> [String] {
    let folder = "/proc/\(process.id)"
    let users = isRoot ? [] : ["--user=\(folder)/ns/user", "--preserve-credentials"]
    let mounts = sharesMounts ? ["--mount=\(folder)/ns/mnt"] : []
    return ["env", "GRAPEVINE_TRUST_NETWORK=1", "nsenter"] + users
      + ["--net=\(folder)/root/run/netns/\(host)"] + mounts
  }

  private func readOutput(until mark: String, of command: String) throws(NoLab) -> String {
    var output: [UInt8] = []
    var buffer = [UInt8](repeating: 0, count: 4_096)
    while true {
      let text = String(decoding: output, as: UTF8.self)
      if text.hasSuffix("\n"), let found = text.split(separator: "\n").last,
        found.hasPrefix(mark)
      {
        let printed = String(text.dropLast(found.count + 1))
        guard found == "\(mark) 0" else { throw NoLab(reason: "\(command)\n\(printed)") }
        return printed
      }
      var ready = pollfd(fd: process.socket, events: Int16(POLLIN), revents: 0)
      guard poll(&ready, 1, Self.patience) == 1 else {
        throw NoLab(reason: "\(command)\nIt does not come to its end.\n\(text)")
      }
      let count = read(process.socket, &buffer, buffer.count)
      guard count > 0 else { throw NoLab(reason: "\(command)\nThe shell has ended.\n\(text)") }
      output += buffer[..<count]
    }
  }
}
