/// A virtual network of hosts on this machine, for reproducing the faults of real networks.
///
/// Each host is a network namespace, connected by a cable (a veth pair) to a switch (a bridge).
/// Faults are injected at the cables. Everything lives in private namespaces and disappears when
/// the lab is released.
///
/// The package in `Tests/Integrations` links to this folder, which therefore imports only Glibc.
package final class NetworkLab {
  /// The number of hosts, which are numbered from 1.
  package let hostCount: Int
  /// The address family that nodes bind to by default.
  package let family: AddressFamily
  private let shell: LabShell
  private var filterCount: Int = 0
  /// Whether processes see the files that the lab has mounted over the system's.
  private let sharesMounts: Bool

  /// Creates the hosts and divides them evenly among a chain of switches.
  package init(
    hosts: Int,
    switches: Int = 1,
    family: AddressFamily = .ipv4,
    sharesMounts: Bool = false
  ) throws(NoLab) {
    self.sharesMounts = sharesMounts
    hostCount = hosts
    self.family = family
    shell = try LabShell()
    for number in 1...switches {
      try run("ip link add switch\(number) type bridge && ip link set switch\(number) up")
      guard number > 1 else { continue }
      let (near, far) = ("trunk\(number - 1)", "trunk\(number - 1)far")
      try run(
        """
        ip link add \(near) type veth peer name \(far) &&
        ip link set \(near) master switch\(number - 1) && ip link set \(near) up &&
        ip link set \(far) master switch\(number) && ip link set \(far) up
        """
      )
    }
    for host in 1...hosts {
      let number = 1 + (host - 1) * switches / hosts
      try run(
        """
        ip netns add host\(host) &&
        ip link add port\(host) type veth peer name eth0 netns host\(host) &&
        ip link set port\(host) master switch\(number) && ip link set port\(host) up &&
        tc qdisc add dev port\(host) clsact &&
        ip -n host\(host) link set eth0 gso_max_segs 1 &&
        ip -n host\(host) link set lo up && ip -n host\(host) link set eth0 up
        """
      )
      try giveAddress(to: host)
    }
  }

  /// Assigns a host its standard address.
  package func giveAddress(to host: Int) throws(NoLab) {
    switch family {
    case .ipv4:
      try run("ip -n host\(host) address add \(Self.address(of: host))/24 dev eth0")
    case .ipv6:
      // Skip duplicate address detection.
      try run("ip -n host\(host) address add \(Self.longAddress(of: host))/64 dev eth0 nodad")
    }
  }
}

package enum AddressFamily: CaseIterable, Sendable {
  case ipv4, ipv6
}

extension NetworkLab {
  package static func address(of host: Int) -> String { "10.77.0.\(host)" }
  package static func longAddress(of host: Int) -> String { "fd77::\(host)" }
  package static func number(ofHost host: Int) -> UInt32 { 10 << 24 | 77 << 16 | UInt32(host) }

  /// Returns a command prefix that runs a program on `host`.
  package func launcher(on host: Int) -> [String] {
    shell.launcher(in: "host\(host)", sharesMounts: sharesMounts)
  }

  /// Runs a command in the switches' namespace, from which the hosts' namespaces are visible.
  @discardableResult
  package func run(_ command: String) throws(NoLab) -> String { try shell.run(command) }

  /// Runs a command on `host`.
  @discardableResult
  package func run(_ command: String, on host: Int) throws(NoLab) -> String {
    try run("ip netns exec host\(host) \(command)")
  }
}

// MARK: Faults
extension NetworkLab {
  /// Pulls the host's cable out of the switch.
  package func unplug(_ host: Int) throws(NoLab) { try run("ip link set port\(host) down") }

  package func plug(_ host: Int) throws(NoLab) { try run("ip link set port\(host) up") }

  /// Cuts the cable between two switches.
  package func unplugTrunk(_ number: Int) throws(NoLab) {
    try run("ip link set trunk\(number) down")
  }

  package func plugTrunk(_ number: Int) throws(NoLab) { try run("ip link set trunk\(number) up") }

  /// Sets the MTU of `host` and its switch port; larger packets sent to it are silently dropped.
  package func setMaximumUnit(_ size: Int, of host: Int) throws(NoLab) {
    try run("ip -n host\(host) link set eth0 mtu \(size) && ip link set port\(host) mtu \(size)")
  }

  package func setMaximumUnitOfTrunk(_ size: Int, _ number: Int) throws(NoLab) {
    try run("ip link set trunk\(number) mtu \(size) && ip link set trunk\(number)far mtu \(size)")
  }

  /// Limits the host's bandwidth in both directions, with a half-second queue at each end.
  package func setRate(_ rate: String, of host: Int) throws(NoLab) {
    let line = "root tbf rate \(rate) burst 4000 latency 500ms"
    try run("tc -n host\(host) qdisc replace dev eth0 \(line)")
    try run("tc qdisc replace dev port\(host) \(line)")
  }

  /// Drops matching packets that `host` sends.
  package func drop(_ filter: PacketFilter, sentBy host: Int) throws(NoLab) {
    try add(filter, to: "port\(host) ingress")
  }

  /// Drops matching packets that are sent to `host`.
  package func drop(_ filter: PacketFilter, onWayTo host: Int) throws(NoLab) {
    try add(filter, to: "port\(host) egress")
  }

  /// Removes all filters from the host's cable.
  package func dropNothing(at host: Int) throws(NoLab) {
    try run("tc filter del dev port\(host) ingress; tc filter del dev port\(host) egress")
  }

  /// Returns the number of packets that the filters on the host's cable have dropped.
  package func dropCount(at host: Int) throws(NoLab) -> Int {
    let words = try run("tc -s qdisc show dev port\(host) clsact").split { " (,\n".contains($0) }
    guard let index = words.firstIndex(of: "dropped") else { return 0 }
    return Int(words[index + 1]) ?? 0
  }

  private func add(_ filter: PacketFilter, to place: String) throws(NoLab) {
    filterCount += 1
    try run(
      """
      tc filter add dev \(place) priority \(filterCount) \
      bpf direct-action bytecode '\(filter.bytecode)'
      """
    )
  }
}
