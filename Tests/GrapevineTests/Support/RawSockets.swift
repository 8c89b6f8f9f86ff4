import Glibc
import Grapevine
import GrapevineCore
import GrapevineTransport
import Testing

/// Creates a loopback socket to pass to a node, bound to `port`, or unbound if `port` is nil.
func bindSocket(_ type: __socket_type, port: UInt16?) throws -> (raw: CInt, port: UInt16) {
  let raw = socket(AF_INET, CInt(type.rawValue), 0)
  try #require(raw >= 0)
  guard let port else { return (raw, 0) }
  var address = SocketAddress(Endpoint(ipv4: 0x7F00_0001, port: port), isIPv6: false)
  guard address.withPointer({ bind(raw, $0, $1) }) == 0,
    address.withMutablePointer({ getsockname(raw, $0, $1) }) == 0, let bound = address.endpoint
  else {
    close(raw)
    throw NodeError(.addressInUse, value: "\(port)", reason: "taken")
  }
  return (raw, bound.port)
}

/// Binds a UDP and a TCP socket to the same free port.
func bindSocketPair() throws -> (datagrams: CInt, listener: CInt) {
  try bindingAgain {
    let datagrams = try bindSocket(SOCK_DGRAM, port: 0)
    do {
      return (datagrams.raw, try bindSocket(SOCK_STREAM, port: datagrams.port).raw)
    } catch {
      close(datagrams.raw)
      throw error
    }
  }
}
