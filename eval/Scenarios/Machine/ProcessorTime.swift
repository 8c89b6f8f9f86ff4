internal import Glibc

/// Returns the processor time of all threads of a process, or zero if it has exited.
package func processorTime(of pid: Int) -> Duration {
  var (clock, time) = (clockid_t(), timespec())
  if clock_getcpuclockid(pid_t(pid), &clock) == 0 { clock_gettime(clock, &time) }
  return .seconds(time.tv_sec) + .nanoseconds(time.tv_nsec)
}
