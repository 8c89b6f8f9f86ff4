internal import GrapevineCommandLine

/// Reads the resident memory of processes, in bytes.
package enum ProcessMemory {
  package static var resident: Int { procSize("VmRSS", in: "/proc/self/status") }

  /// Returns the resident memory of another process, or zero if it has exited.
  package static func resident(of pid: Int) -> Int {
    procSize("VmRSS", in: "/proc/\(pid)/status")
  }

  /// Like ``resident(of:)``, but divides each shared page among the processes that share it.
  package static func proportional(of pid: Int) -> Int {
    procSize("Pss", in: "/proc/\(pid)/smaps_rollup")
  }

  /// The peak resident memory of this process since the last ``resetPeak()``.
  package static var peak: Int { procSize("VmHWM", in: "/proc/self/status") }

  /// Resets ``peak``; see proc_pid_clear_refs(5).
  package static func resetPeak() { try? OutputFile(path: "/proc/self/clear_refs").write("5") }
}
