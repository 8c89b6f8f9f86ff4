import Glibc
import Grapevine
import GrapevineTesting

extension TestCluster {
  /// Whether every node sees every other node as live.
  var isWhole: Bool {
    let nodes = nodes
    return nodes.allSatisfy { $0.liveMemberCount == nodes.count }
  }
}

/// The number of sockets that this process has open.
func socketCount() -> Int {
  guard let directory = opendir("/proc/self/fd") else { return 0 }
  defer { closedir(directory) }
  var count = 0
  while let entry = readdir(directory) {
    let name = withUnsafeBytes(of: &entry.pointee.d_name) { bytes in
      String(decoding: bytes.prefix { $0 != 0 }, as: UTF8.self)
    }
    var target = [CChar](repeating: 0, count: 32)
    guard readlink("/proc/self/fd/" + name, &target, target.count - 1) > 0 else { continue }
    let text = String(
      decoding: target.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)),
      as: UTF8.self
    )
    if text.hasPrefix("socket:") { count += 1 }
  }
  return count
}

/// Raises the timeouts of streams, so that no stall ends a join or a request.
@Sendable func keepConnections(_ configuration: inout Node.Configuration) {
  configuration.gossip.streamTimeout = .seconds(600)
  configuration.statusPage.timeout = .seconds(600)
  configuration.tunnelLimits.preambleTimeout = .seconds(600)
}

/// Makes a node act only on events, so that no stall gets a member declared down.
@Sendable func stopTimers(_ configuration: inout Node.Configuration) {
  keepConnections(&configuration)
  configuration.gossip.interval = .seconds(10)
}
