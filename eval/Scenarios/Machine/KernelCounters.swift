internal import GrapevineCommandLine

/// What the kernel has counted in this process's network namespace.
enum KernelCounters {
  /// UDP packets sent, and the bytes that passed the loopback interface; nil where it can't be
  /// read.
  static var current: TrafficCount? {
    guard let packets = try? udpPacketsOut(readFile("/proc/net/snmp")),
      let bytes = try? loopbackBytesOut(readFile("/proc/net/dev"))
    else { return nil }
    // The interface counts the bytes of IP packets, headers included.
    let headers = TrafficCount.headerSize * packets
    return TrafficCount(packets: packets, packetBytes: bytes - headers)
  }

  /// `OutDatagrams` of `/proc/net/snmp`, in which a line of names precedes one of numbers.
  static func udpPacketsOut(_ text: String) -> Double? {
    let lines = systemWords("Udp", in: text)
    guard lines.count == 2 else { return nil }
    return zip(lines[0], lines[1]).first { $0.0 == "OutDatagrams" }.flatMap { Double($0.1) }
  }

  /// The ninth number of the line `lo:` of `/proc/net/dev`: bytes sent.
  static func loopbackBytesOut(_ text: String) -> Double? {
    systemWords("lo", in: text).first?.dropFirst(8).first.flatMap { Double($0) }
  }
}
