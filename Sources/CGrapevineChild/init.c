#define _GNU_SOURCE
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "CGrapevineChild.h"
#include "descendants.h"

void grapevine_continue_under_init(void) {
  if (getpid() != 1) return;
  sigset_t all, before;
  sigfillset(&all);
  sigprocmask(SIG_SETMASK, &all, &before);
  signal(SIGCHLD, SIG_DFL);
  pid_t child = fork();
  while (child > 0) {
    int status, number = sigwaitinfo(&all, NULL);
    if (number > 0 && number != SIGCHLD) kill(child, number);
    for (pid_t ended; (ended = waitpid(-1, &status, WNOHANG)) > 0;) {
      if (ended == child) grapevine_exit_like(status);
    }
  }
  // The kernel doesn't let Ctrl-Z stop the first process, and no shell could resume this one.
  signal(SIGTSTP, SIG_IGN);
  sigprocmask(SIG_SETMASK, &before, NULL);
}
