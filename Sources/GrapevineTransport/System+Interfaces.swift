internal import CGrapevineLinux
internal import Glibc
internal import GrapevineCore

// System calls that describe network interfaces and this process, without a netlink socket.
extension System {
  /// ioctl(2) with `SIOCGIFCONF`: the IPv4 addresses of all interfaces.
  static func interfaceAddresses(
    _ socket: borrowing Descriptor
  ) throws(SystemError) -> [(name: String, endpoint: Endpoint)] {
    let raw = socket.rawValue
    var capacity = 64
    while true {
      var requests = [ifreq](repeating: ifreq(), count: capacity)
      let byteCount = capacity * MemoryLayout<ifreq>.stride
      var list = ifconf()
      list.ifc_len = CInt(byteCount)
      try call("ioctl") {
        requests.withUnsafeMutableBufferPointer { buffer in
          list.ifc_ifcu.ifcu_req = buffer.baseAddress
          return ioctl(raw, UInt(SIOCGIFCONF), &list)
        }
      }
      // If the list fills the buffer, it may have been truncated.
      guard Int(list.ifc_len) < byteCount || capacity >= interfaceLimit else {
        capacity *= 2
        continue
      }
      return requests.prefix(Int(list.ifc_len) / MemoryLayout<ifreq>.stride).compactMap { request in
        var request = request
        let endpoint = withUnsafePointer(to: &request.ifr_ifru.ifru_addr) { Endpoint($0) }
        return endpoint.map { (name(of: request), $0) }
      }
    }
  }

  /// The maximum number of addresses to request.
  private static let interfaceLimit = 4_096

  /// ioctl(2) with `SIOCGIFFLAGS`: returns whether the interface is up and running.
  static func isUp(_ interface: String, _ socket: borrowing Descriptor) -> Bool {
    let raw = socket.rawValue
    var request = ifreq()
    withUnsafeMutableBytes(of: &request.ifr_ifrn) { $0.copyBytes(from: interface.utf8.prefix(15)) }
    let result = try? call("ioctl") { ioctl(raw, UInt(SIOCGIFFLAGS), &request) }
    return result != nil && isUp(UInt32(UInt16(bitPattern: request.ifr_ifru.ifru_flags)))
  }

  /// Returns whether an interface with these flags is up and running.
  static func isUp(_ flags: UInt32) -> Bool {
    let up = UInt32(IFF_UP | IFF_RUNNING)
    return flags & up == up
  }

  private static func name(of request: ifreq) -> String {
    withUnsafeBytes(of: request.ifr_ifrn) { bytes in
      String(decoding: bytes.prefix { $0 != 0 }, as: UTF8.self)
    }
  }

  /// Reads a file of unknown size, such as one in `/proc`, up to about `limit` bytes.
  static func contents(of path: String, limit: Int = 1 << 20) throws(SystemError) -> String {
    let file = Descriptor(rawValue: try call("open") { open(path, O_RDONLY | O_CLOEXEC) })
    let raw = file.rawValue
    var bytes: [UInt8] = []
    var buffer = [UInt8](repeating: 0, count: 4_096)
    while bytes.count < limit {
      let count = try call("read") { read(raw, &buffer, buffer.count) }
      guard count > 0 else { break }
      bytes += buffer[..<count]
    }
    return String(decoding: bytes, as: UTF8.self)
  }

  /// An ID of this process that, unlike a PID, is never reused; nil if the kernel has no pidfds.
  ///
  /// It is the inode number of the descriptor that pidfd_open(2) returns.
  package static var pidfdID: UInt64? {
    guard let raw = try? call("pidfd_open", { grapevine_open_own_process() }) else { return nil }
    let process = Descriptor(rawValue: raw)
    var status = stat()
    guard fstat(process.rawValue, &status) == 0 else { return nil }
    return UInt64(status.st_ino)
  }
}
