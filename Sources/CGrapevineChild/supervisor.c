#define _GNU_SOURCE
#include "CGrapevineChild.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

enum { control_file = 3, cannot_start = 126, not_found = 127, running = -1 };

_Noreturn static void fail(const char *program) {
  int code = errno;
  dprintf(STDERR_FILENO, "grapevine: can't run %s: %s\n", program, strerror(code));
  _exit(code == ENOENT ? not_found : cannot_start);
}

// Closes inherited descriptors. If the node's sockets outlived it, peers would need seconds to
// detect its crash.
static void close_files_from(int first) {
#ifdef SYS_close_range
  if (syscall(SYS_close_range, first, ~0U, 0) == 0) return;
#endif
  for (long file = sysconf(_SC_OPEN_MAX); file >= first; file--) close((int)file);
}

_Noreturn static void execute(const struct grapevine_command *command, pid_t supervisor) {
  setpgid(0, 0);
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != supervisor) _exit(cannot_start);
  close(control_file);
  for (int number = 1; number < NSIG; number++) signal(number, SIG_DFL);
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, NULL);
  execvpe(command->arguments[0], command->arguments, command->environment);
  fail(command->arguments[0]);
}

static void signal_group(pid_t child, int number) {
  // The child may not have created its process group yet.
  if (kill(-child, number) != 0) kill(child, number);
}

// Reaps all exited processes, and stores the child's status if it is among them.
static void reap(pid_t child, int *status) {
  int code;
  for (pid_t ended; (ended = waitpid(-1, &code, WNOHANG)) > 0;) {
    if (ended == child) *status = code;
  }
}

// Returns the child's exit status, or `running` if the caller must kill the child.
static int watch(pid_t child, int ends, int timer, int milliseconds) {
  struct pollfd files[] = {{control_file, POLLIN, 0}, {ends, POLLIN, 0}, {timer, POLLIN, 0}};
  int status = running, is_stopping = 0;
  // After SIGTERM, wait for the whole process group: a wrapper may exit before its worker.
  while (reap(child, &status), status == running || (is_stopping && kill(-child, 0) == 0)) {
    if (poll(files, 3, -1) <= 0) continue;
    struct signalfd_siginfo buffer;
    if (files[2].revents || (files[1].revents && read(ends, &buffer, sizeof buffer) < 0)) break;
    if (!files[0].revents) continue;
    if (read(control_file, &buffer, 1) <= 0) break;
    is_stopping = 1;
    signal_group(child, SIGTERM);
    signal_group(child, SIGCONT);
    struct itimerspec limit = {.it_value = {milliseconds / 1000, milliseconds % 1000 * 1000000 + 1}};
    timerfd_settime(timer, 0, &limit, NULL);
  }
  return status;
}

// Sends SIGKILL to all direct children, and returns how many were signaled.
static int kill_children(void) {
  int count = 0;
  DIR *folder = opendir("/proc");
  for (struct dirent *entry; folder && (entry = readdir(folder));) {
    siginfo_t info;
    pid_t process = atoi(entry->d_name);
    // waitid fails for any process that isn't a child.
    if (process > 0 && waitid(P_PID, process, &info, WEXITED | WNOHANG | WNOWAIT) == 0) {
      count += kill(process, SIGKILL) == 0;
    }
  }
  if (folder) closedir(folder);
  return count;
}

// Kills all descendants. The supervisor is a subreaper, so it inherits every orphan, even from
// another session.
static void kill_descendants(void) {
  for (pid_t ended; (ended = waitpid(-1, NULL, WNOHANG)) >= 0;) {
    if (ended > 0) continue;
    if (kill_children() == 0) return;
    waitpid(-1, NULL, 0);
  }
}

_Noreturn static void supervise(const struct grapevine_command *command) {
  sigset_t signals;
  sigfillset(&signals);
  sigprocmask(SIG_SETMASK, &signals, NULL);
  signal(SIGCHLD, SIG_DFL);
  // Signals aimed at the parent's terminal, process group or name must not reach the supervisor.
  setsid();
  prctl(PR_SET_NAME, "supervisor");
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  dup2(command->input, STDIN_FILENO);
  dup2(command->output, STDOUT_FILENO);
  dup2(command->control, control_file);
  close_files_from(control_file + 1);

  sigemptyset(&signals);
  sigaddset(&signals, SIGCHLD);
  int ends = signalfd(-1, &signals, SFD_CLOEXEC);
  int timer = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
  pid_t supervisor = getpid(), child = ends < 0 || timer < 0 ? -1 : fork();
  if (child < 0) fail(command->arguments[0]);
  if (child == 0) execute(command, supervisor);

  int status = watch(child, ends, timer, command->stop_milliseconds);
  if (status == running) {
    kill(-child, SIGKILL);
    kill(child, SIGKILL);
    waitpid(child, &status, 0);
  }
  kill_descendants();
  _exit(WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status));
}

pid_t grapevine_supervise(const struct grapevine_command *command) {
  pid_t process = fork();
  if (process == 0) supervise(command);
  return process;
}

int grapevine_memory_file(const void *bytes, size_t count) {
  int file = memfd_create("input", MFD_CLOEXEC);
  if (file < 0 || pwrite(file, bytes, count, 0) == (ssize_t)count) return file;
  close(file);
  return -1;
}
