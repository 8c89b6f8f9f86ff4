import Glibc
import GrapevineCore
import Testing

@testable import EvalScenarios
@testable import GrapevineCommandLine
@testable import eval

@Suite struct MachineTests {
  @Test func `UDP and loopback counters are parsed from the kernel's tables`() {
    let snmp = """
      Tcp: RtoAlgorithm OutSegs
      Tcp: 1 77
      Udp: InDatagrams NoPorts InErrors OutDatagrams RcvbufErrors
      Udp: 10 1 2 4821 3
      UdpLite: InDatagrams OutDatagrams
      UdpLite: 0 0
      """
    #expect(KernelCounters.udpPacketsOut(snmp) == 4_821)
    #expect(KernelCounters.udpPacketsOut("Udp: OutDatagrams") == nil)
    let devices = """
      Inter-|   Receive                            |  Transmit
       face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets errs
          lo:  1000      20    0    0    0     0          0         0     2345      20    0
        eth0:     1       1    0    0    0     0          0         0        9       1    0
      """
    #expect(KernelCounters.loopbackOut(devices)?.bytes == 2_345)
    #expect(KernelCounters.loopbackOut(devices)?.packets == 20)
    #expect(KernelCounters.loopbackOut("  eth0: 1 2 3") == nil)
  }

  @Test func `memory and clocks of this process can be read`() {
    #expect(ProcessMemory.resident > 1_000_000)
    #expect(ProcessMemory.peak >= ProcessMemory.resident / 2)
    let begin = MachineClock.now
    MachineClock.sleep(.milliseconds(2))
    #expect(MachineClock.now.since(begin) >= .milliseconds(2))
    #expect(MachineClock.processorTime > .zero)
  }

  @Test func `an output file is truncated when opened, or optionally only when written`() throws {
    let path = "/tmp/grapevine-eval-test-\(MachineClock.now.nanoseconds)"
    try OutputFile(path: path).write("a longer text\n")
    let file = try OutputFile(path: path, truncate: false)
    #expect((try? readFile(path)) == "a longer text\n")
    try file.write("short\n")
    #expect((try? readFile(path)) == "short\n")
    let other = try OutputFile(path: path)
    #expect((try? readFile(path)) == "")
    try other.write("short\n")
    #expect((try? readFile(path)) == "short\n")
    #expect(unlink(path) == 0)
  }

  @Test func `the error for a file that can't be opened has the path and the reason`() {
    let error = #expect(throws: CommandError.self) {
      _ = try OutputFile(path: "/nowhere/x.json")
    }
    #expect(error?.description == "can't open “/nowhere/x.json”: No such file or directory")
  }

  @Test func `needing more descriptors than the system allows fails with advice`() throws {
    try DescriptorLimit.require(64)
    let error = #expect(throws: CommandError.self) { try DescriptorLimit.require(1 << 40) }
    #expect(error?.description.contains("fewer --nodes") == true)
  }
}
