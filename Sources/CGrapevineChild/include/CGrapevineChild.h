#ifndef C_GRAPEVINE_CHILD_H
#define C_GRAPEVINE_CHILD_H

#include <stddef.h>
#include <sys/types.h>

// This is C because Swift can't run between fork(2) and exec(2).

/// A command, and the files that it gets.
struct grapevine_command {
  /// The program, which is looked for on PATH, and its arguments; ends with NULL.
  char *const *arguments;
  char *const *environment;
  int input;
  int output;
  /// A stream socket. A byte on it stops the command with SIGTERM, and its end with SIGKILL.
  int control;
  /// How long the command may run after SIGTERM.
  int stop_milliseconds;
};

/// Starts a supervisor process, which runs the command; returns its ID, or -1 with errno.
///
/// The supervisor outlives its parent. When the command has ended, it kills all processes that the
/// command has started. Then it exits with the command's status, or 128 plus its signal.
pid_t grapevine_supervise(const struct grapevine_command *command);

/// Returns the descriptor of a file in memory that has these bytes, or -1 with errno.
int grapevine_memory_file(const void *bytes, size_t count);

#endif
