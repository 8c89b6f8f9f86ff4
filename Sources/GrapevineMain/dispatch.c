// Replaces two functions of the C library, to change what libdispatch does with its threads.

// With this, the header would define `open` itself.
#undef _FORTIFY_SOURCE
#define _GNU_SOURCE

#include <fcntl.h>
#include <fnmatch.h>
#include <stdarg.h>

// Only libdispatch calls this, for each of its threads. As root it would undo nice(1) for the
// commands that those threads start. For other users it would fail, and libdispatch would write
// that to the system log.
int setpriority(int kind, unsigned who, int niceness) { return 0; }

// libdispatch opens /proc/THREAD/stat to see whether a thread is blocked, and traps on -1. That
// happens without /proc, with that of an outer PID namespace, and when no descriptor is free.
// It tolerates a failed read, so it gets a descriptor that is never valid.
int open(const char *path, int flags, ...) {
  enum { never_valid = -2 };
  va_list rest;
  va_start(rest, flags);
  mode_t mode = flags & O_CREAT || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(rest, mode_t) : 0;
  va_end(rest);
  int asks_for_thread =
      flags == (O_RDONLY | O_NONBLOCK) && fnmatch("/proc/[0-9]*/stat", path, FNM_PATHNAME) == 0;
  int file = openat(AT_FDCWD, path, flags, mode);
  return file < 0 && asks_for_thread ? never_valid : file;
}
