internal import GrapevineCommandLine

/// The resident memory of processes, in bytes.
package enum ProcessMemory {
  package static var resident: Int { systemSize("VmRSS", in: "/proc/self/status") }

  /// That of another process; zero if it has ended.
  package static func resident(of number: Int) -> Int {
    systemSize("VmRSS", in: "/proc/\(number)/status")
  }

  /// The most that this process has had since ``resetPeak()``.
  package static var peak: Int { systemSize("VmHWM", in: "/proc/self/status") }

  /// Resets ``peak``; see proc_pid_clear_refs(5).
  package static func resetPeak() { try? OutputFile(path: "/proc/self/clear_refs").write("5") }
}
