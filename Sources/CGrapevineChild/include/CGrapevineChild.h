#ifndef C_GRAPEVINE_CHILD_H
#define C_GRAPEVINE_CHILD_H

#include <stddef.h>
#include <sys/types.h>

// Runs child processes under a supervisor. It is C because Swift can't run between fork and exec.

/// A command to run, and its file descriptors.
struct grapevine_command {
  /// The NULL-terminated argument list; the program is looked up on PATH.
  char *const *arguments;
  char *const *environment;
  int input;
  int output;
  /// A stream socket: writing a byte sends SIGTERM to the command, and closing it sends SIGKILL.
  int control;
  /// How long the command may run after SIGTERM.
  int stop_milliseconds;
};

/// Starts a supervisor process that runs the command; returns its PID, or -1 with errno set.
///
/// The supervisor outlives its parent. When the command exits, the supervisor kills all of the
/// command's descendants. It then exits with the command's status, or 128 plus the signal number.
pid_t grapevine_supervise(const struct grapevine_command *command);

/// Returns the descriptor of an in-memory file with these bytes, or -1 with errno set.
int grapevine_memory_file(const void *bytes, size_t count);

#endif
