#ifndef C_GRAPEVINE_CHILD_H
#define C_GRAPEVINE_CHILD_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

// Runs child processes under a supervisor. It is C because Swift can't run between fork and exec.

/// The control message that sends SIGTERM to the command.
static const int64_t grapevine_stop = -1;
/// The control message that ends the lease now.
static const int64_t grapevine_end_lease = -2;
/// The control message that, minus a signal's number, sends that signal to the first process.
static const int64_t grapevine_first_signal = -100;

/// The report that the lease has ended before the command.
static const uint8_t grapevine_lease_ended = 0;
/// The report that the first process has exited by itself, while others still ran.
static const uint8_t grapevine_leftovers_killed = 1;

/// The file descriptors and time limits of a command.
struct grapevine_command {
  /// Standard input, output and error.
  int standard_files[3];
  /// A stream socket for `int64_t` messages: one of those above, or a later end of the lease.
  ///
  /// Closing it sends SIGKILL to the command. The supervisor writes its reports to it.
  int control;
  /// The read end of a pipe that nobody writes to; closing its other end kills the command's group.
  int lifeline;
  /// How long the command may run after SIGTERM.
  int64_t stop_nanoseconds;
  /// When the command gets SIGTERM, in nanoseconds of CLOCK_BOOTTIME; INT64_MAX without a lease.
  int64_t lease_end;
  /// How long the command may run after the end of the lease.
  int64_t lease_stop_nanoseconds;
};

/// Runs a command under a supervisor, which runs under a guard; returns the guard's PID, or -1.
///
/// Both outlive their parent. When the command exits or one of the two is killed, they kill all of
/// the command's descendants, and wait for them. The control socket stays open until then. They exit
/// with the command's status, or 128 plus the signal number.
///
/// `arguments` and `environment` end with NULL, and the program is looked up on PATH. `kept_files`
/// are the further descriptors that stay open, in ascending order, followed by -1.
pid_t grapevine_supervise(const struct grapevine_command *command, char *const *arguments,
                          char *const *environment, const int *kept_files);

/// In the first process of a container, returns in a child; call it before starting any thread.
///
/// The first process then forwards signals, reaps orphans, and exits when the child does.
void grapevine_continue_under_init(void);

/// Returns the descriptor of an in-memory file with these bytes, or -1 with errno set.
int grapevine_memory_file(const void *bytes, size_t count);

#endif
