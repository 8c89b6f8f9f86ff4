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

/// A command to run, and its file descriptors.
struct grapevine_command {
  /// The NULL-terminated argument list; the program is looked up on PATH.
  char *const *arguments;
  char *const *environment;
  int input;
  int output;
  /// A stream socket for `int64_t` messages: one of the two above, or a later end of the lease.
  ///
  /// Closing it sends SIGKILL to the command. The supervisor writes one byte to it if the lease
  /// ends before the command does.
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

/// Starts a supervisor process that runs the command; returns its PID, or -1 with errno set.
///
/// The supervisor outlives its parent. When the command exits, the supervisor kills all of the
/// command's descendants. It then exits with the command's status, or 128 plus the signal number.
pid_t grapevine_supervise(const struct grapevine_command *command);

/// Returns the descriptor of an in-memory file with these bytes, or -1 with errno set.
int grapevine_memory_file(const void *bytes, size_t count);

#endif
