#ifndef C_GRAPEVINE_DESCENDANTS_H
#define C_GRAPEVINE_DESCENDANTS_H

#include <sys/types.h>

/// Signals all descendants of this process, except those in the process group `spared`.
void grapevine_signal_descendants(int number, pid_t spared);

/// Kills all descendants of a subreaper, and also waits for those that it may not kill.
void grapevine_end_descendants(void);

/// Exits with the status of a child, or with 128 plus the signal that ended it.
_Noreturn void grapevine_exit_like(int status);

#endif
