// Wraps prctl, which is variadic and so can't be called from Swift.

#include "CAllocations.h"

#include <signal.h>
#include <sys/prctl.h>

void exit_with_parent(void) { prctl(PR_SET_PDEATHSIG, SIGKILL); }
