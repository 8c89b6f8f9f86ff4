internal import Glibc
internal import GrapevineCommandLine
internal import GrapevineCore
internal import GrapevineTransport

/// Owns a node's control socket, and decides which clients it serves.
final class ControlServer: Sendable {
  /// The maximum number of clients; for another, the one that has been idle longest is dropped.
  static let clientLimit: Int = 128
  /// How long a client must have been idle to be dropped.
  private static let idleTime: Duration = .seconds(1)
  /// How long a client waits for room, which is less than a command's default timeout.
  private static let patience: Duration = .seconds(3)
  static let fullText: String = "the node already serves \(clientLimit) commands"

  private let path: String
  private let listener: File
  private let inode: ino_t?
  private let clients: Locked<[ControlConnection]> = Locked([])
  private let hasRemovedFile: Locked<Bool> = Locked(false)

  /// Creates the socket, and replaces one that a killed node has left.
  init(path: String) throws {
    self.path = path
    let address = UnixAddress(path: path)
    if let info = Self.info(path) {
      guard info.st_mode & S_IFMT == S_IFSOCK else {
        throw CommandError("--control: “\(Argument(path))” exists, and isn't a socket")
      }
      let client = try UnixAddress.makeSocket()
      _ = fcntl(client.descriptor, F_SETFL, O_NONBLOCK)
      guard let code = address.connect(client), code != EAGAIN else {
        throw CommandError("--control: another process listens at “\(Argument(path))”")
      }
      guard code == ECONNREFUSED, unlink(path) == 0 else {
        throw CommandError(action: "replace", path: path)
      }
    }
    listener = try UnixAddress.makeSocket()
    // The file gets the socket's mode, so it is never open to others.
    guard fchmod(listener.descriptor, 0o600) == 0, address.bind(listener),
      listen(listener.descriptor, SOMAXCONN) == 0
    else { throw CommandError(action: "listen at", path: path) }
    inode = Self.info(path)?.st_ino
  }

  private static func info(_ path: String) -> stat? {
    var info = stat()
    return lstat(path, &info) == 0 ? info : nil
  }

  func serve(_ session: NodeSession) throws {
    try NativeThread.start(name: "control") { [self] in
      while File.wait(for: POLLIN, on: listener.descriptor) {
        // The clients in the backlog wait at the same time, so they share a deadline.
        let deadline = MachineClock.now + Self.patience
        do {
          repeat {
            try admit(File(accept(listener.descriptor, nil, nil)), to: session, until: deadline)
          } while File.wait(for: POLLIN, on: listener.descriptor, atMost: .zero)
        } catch {
          // The process has run out of descriptors or threads.
          MachineClock.sleep(.milliseconds(100))
        }
      }
    }
  }

  /// Removes the socket's file, so that the next node can create its own.
  func removeFile() {
    hasRemovedFile.withLock {
      if !exchange(&$0, with: true), Self.info(path)?.st_ino == inode { unlink(path) }
    }
  }

  /// Removes the file, and lets the clients read their last replies.
  func close() {
    removeFile()
    _ = clients.wait(atMost: OutputQueue.patience) { $0.contains(where: \.isBusy) ? nil : true }
  }

  private func admit(_ socket: File, to session: NodeSession, until deadline: Instant) throws {
    let client = ControlConnection(socket, session, server: self)
    guard Self.isOwner(socket) else {
      return client.refuse("permission denied: only the node's user may use \(Argument(path))")
    }
    guard makeRoom(until: deadline) else { return client.refuse(Self.fullText) }
    try clients.withLock { list in
      try NativeThread.start(name: "client") { [clients] in
        client.run()
        clients.withLockNotifying { $0.removeAll { $0 === client } }
      }
      list.append(client)
    }
  }

  /// Returns whether there is room for a client, after waiting for one to finish or become idle.
  private func makeRoom(until deadline: Instant) -> Bool {
    func hasRoom(_ list: inout [ControlConnection]) -> Bool? {
      guard list.count >= Self.clientLimit else { return true }
      guard let index = list.indices.min(by: { list[$0].idleSince < list[$1].idleSince }),
        MachineClock.now.duration(since: list[index].idleSince) >= Self.idleTime
      else { return nil }
      list.remove(at: index).drop("\(Self.fullText), and has dropped this idle client")
      return true
    }
    repeat {
      let time = min(Self.idleTime, deadline.duration(since: MachineClock.now))
      if clients.wait(atMost: time, until: hasRoom) == true { return true }
    } while MachineClock.now < deadline
    return false
  }

  /// Returns whether the client runs as this user or as root, whatever the file's mode has become.
  private static func isOwner(_ socket: File) -> Bool {
    // This is `struct ucred`, which the Glibc module lacks.
    var peer: (process: pid_t, user: uid_t, group: gid_t) = (0, .max, .max)
    var size = socklen_t(MemoryLayout.size(ofValue: peer))
    return getsockopt(socket.descriptor, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0
      && (peer.user == geteuid() || peer.user == 0)
  }
}
