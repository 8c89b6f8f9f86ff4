internal import Glibc
package import GrapevineCore
internal import Synchronization

/// A bound, non-blocking UDP socket, or its substitute on an in-memory network.
///
/// A socket bound to `[::]` also sends and receives IPv4. Any thread may send; the kernel
/// serializes the calls.
package final class DatagramSocket: Sendable {
  /// The socket's descriptor; a substitute's descriptor is readable while datagrams are pending.
  let descriptor: Descriptor
  /// The in-memory implementation; nil for a kernel socket.
  let substitute: (any SubstituteDatagrams)?
  /// Whether the socket expects addresses in IPv6 form.
  let isIPv6: Bool
  /// Whether the kernel can send ``Trains``; an older one would send each as a single datagram.
  let sendsTrains: Bool
  /// The address that the socket is bound to; the port is never zero.
  package let boundEndpoint: Endpoint
  /// Whether sending has failed with `EPIPE`.
  ///
  /// If only the sending side is shut down, this error is the only way to detect the shutdown.
  private let isSendingShutDown = Atomic<Bool>(false)

  /// The requested size of the kernel's send and receive buffers; the kernel may grant less.
  private static let kernelBufferSize: CInt = 1 << 20

  /// Binds a socket; port 0 selects any free port.
  ///
  /// Pass `old` to replace a broken socket on the same address. The new socket then receives all
  /// further datagrams, even if the old one is still open somewhere.
  package init(
    bind endpoint: Endpoint,
    replacing old: DatagramSocket? = nil
  ) throws(SystemError) {
    let descriptor = try System.socket(for: endpoint, type: System.datagramType)
    Self.enlargeBuffers(of: descriptor, isIPv6: endpoint.isIPv6)
    if let old {
      // Both sockets need `SO_REUSEADDR` to share the address.
      try System.setOption(old.descriptor, SOL_SOCKET, SO_REUSEADDR, to: 1)
      try System.setOption(descriptor, SOL_SOCKET, SO_REUSEADDR, to: 1)
    }
    try System.bind(descriptor, to: endpoint)
    if old != nil { try System.setOption(descriptor, SOL_SOCKET, SO_REUSEADDR, to: 0) }
    boundEndpoint = try System.boundEndpoint(of: descriptor)
    isIPv6 = endpoint.isIPv6
    sendsTrains = Self.knowsTrains(descriptor)
    // An adopted socket doesn't get this option, because another program may inherit it.
    try? System.setOption(descriptor, TrainOption.level, TrainOption.receive, to: 1)
    substitute = nil
    self.descriptor = descriptor
    setMayFragment(false)
  }

  package init(
    _ substitute: any SubstituteDatagrams,
    _ descriptor: consuming Descriptor,
    boundTo endpoint: Endpoint
  ) {
    self.substitute = substitute
    self.descriptor = descriptor
    boundEndpoint = endpoint
    sendsTrains = false
    isIPv6 = endpoint.isIPv6
  }

  /// Takes ownership of an already bound socket, and closes it if it is unusable.
  package init(adopting raw: CInt) throws(SystemError) {
    let descriptor = try System.adopt(raw, type: System.datagramType)
    boundEndpoint = try System.boundEndpoint(of: descriptor)
    isIPv6 = try System.option(descriptor, SOL_SOCKET, SO_DOMAIN) == AF_INET6
    Self.enlargeBuffers(of: descriptor, isIPv6: isIPv6)
    sendsTrains = Self.knowsTrains(descriptor)
    substitute = nil
    self.descriptor = descriptor
    setMayFragment(false)
  }

  private static func knowsTrains(_ descriptor: borrowing Descriptor) -> Bool {
    (try? System.option(descriptor, TrainOption.level, TrainOption.send)) != nil
  }

  /// Enlarges the socket's kernel buffers, but never shrinks them.
  ///
  /// The kernel caps the requested size. The cap can be below the default size, or below a size
  /// that a privileged process has set, so the request is tried on a scratch socket first.
  ///
  /// Errors are ignored: at worst, a small buffer drops packets in a burst, as any network can.
  private static func enlargeBuffers(of descriptor: borrowing Descriptor, isIPv6: Bool) {
    guard let scratch = try? System.socket(isIPv6: isIPv6, type: System.datagramType) else {
      return
    }
    for buffer in [SO_RCVBUF, SO_SNDBUF] {
      try? System.setOption(scratch, SOL_SOCKET, buffer, to: kernelBufferSize)
      guard let granted = try? System.option(scratch, SOL_SOCKET, buffer),
        let current = try? System.option(descriptor, SOL_SOCKET, buffer), granted > current
      else { continue }
      try? System.setOption(descriptor, SOL_SOCKET, buffer, to: kernelBufferSize)
    }
  }
}

extension DatagramSocket {
  /// Sets whether datagrams above the path MTU are fragmented or fail with `EMSGSIZE`.
  ///
  /// With `EMSGSIZE`, the caller can count the oversized datagrams. A thread that sends
  /// concurrently may see either setting.
  func setMayFragment(_ mayFragment: Bool) {
    let (ipv4, ipv6) =
      mayFragment
      ? (IP_PMTUDISC_WANT, IPV6_PMTUDISC_WANT) : (IP_PMTUDISC_DO, IPV6_PMTUDISC_DO)
    // A dual-stack socket has a separate setting for each address family.
    try? System.setOption(descriptor, CInt(IPPROTO_IP), IP_MTU_DISCOVER, to: ipv4)
    guard isIPv6 else { return }
    try? System.setOption(descriptor, CInt(IPPROTO_IPV6), IPV6_MTU_DISCOVER, to: ipv6)
  }

  /// Marks the sending side as shut down if `error` is `EPIPE`.
  func recordFailedSend(_ error: SystemError) {
    guard error.code == EPIPE else { return }
    isSendingShutDown.store(true, ordering: .relaxed)
  }

  /// Whether the socket still works: it has not been shut down, and is still bound to its port.
  ///
  /// The socket can be broken by `ss -K`, or by another process with a duplicate of the descriptor.
  /// If only the sending side is shut down, this property stays true until sending fails.
  package var isUsable: Bool {
    guard substitute == nil else { return true }
    return !isSendingShutDown.load(ordering: .relaxed) && !System.hasHungUp(descriptor)
      && (try? System.boundEndpoint(of: descriptor)) == boundEndpoint
  }
}
