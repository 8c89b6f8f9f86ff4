internal import GrapevineCommandLine

/// Reads the kernel's traffic counters for this process's network namespace.
package enum KernelCounters {
  /// The UDP packets sent and the bytes sent over loopback, or nil if `/proc` can't be read.
  package static var current: TrafficCount? {
    guard let packets = try? udpPacketsOut(readFile("/proc/net/snmp")),
      let bytes = loopback?.bytes
    else { return nil }
    // Subtract the IP and UDP headers, which the interface's byte count includes.
    let headers = TrafficCount.headerSize * packets
    return TrafficCount(packets: packets, packetBytes: bytes - headers)
  }

  /// All that the loopback device has carried, with headers.
  package static var loopback: (bytes: Double, packets: Double)? {
    try? loopbackOut(readFile("/proc/net/dev"))
  }

  /// The number of established TCP sockets; a connection on loopback has two.
  static var connectionCount: Double? {
    try? counter("CurrEstab", of: "Tcp", in: readFile("/proc/net/snmp"))
  }

  static func udpPacketsOut(_ text: String) -> Double? {
    counter("OutDatagrams", of: "Udp", in: text)
  }

  /// Parses a counter from `/proc/net/snmp`, where a line of names precedes a line of values.
  private static func counter(_ name: String, of group: String, in text: String) -> Double? {
    let lines = procFields(group, in: text)
    guard lines.count == 2 else { return nil }
    return zip(lines[0], lines[1]).first { $0.0 == name }.flatMap { Double($0.1) }
  }

  /// Parses what was sent over loopback: the ninth and tenth number for `lo` in `/proc/net/dev`.
  static func loopbackOut(_ text: String) -> (bytes: Double, packets: Double)? {
    let numbers = procFields("lo", in: text).first?.compactMap { Double($0) } ?? []
    return numbers.count < 10 ? nil : (numbers[8], numbers[9])
  }
}
