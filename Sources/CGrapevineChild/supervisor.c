#define _GNU_SOURCE
#include "CGrapevineChild.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "descendants.h"

enum { cannot_start = 126, not_found = 127, running = -1 };

// The supervisor's ends of its two channels to the parent.
static int control_file, lifeline_file;

static const int64_t never = INT64_MAX, second = 1000000000;

// A running command and its deadlines.
struct job {
  const struct grapevine_command *command;
  pid_t child;
  // The wait status of the child, or `running`.
  int status;
  // This is `never` without a lease, and after the lease has expired.
  int64_t lease_end;
  // This is `never` until the command has got SIGTERM.
  int64_t kill_time;
};

static int64_t now(void) {
  struct timespec time;
  clock_gettime(CLOCK_BOOTTIME, &time);
  return time.tv_sec * second + time.tv_nsec;
}

static int64_t earlier(int64_t one, int64_t other) { return one < other ? one : other; }

_Noreturn static void fail(const char *program) {
  int code = errno;
  struct pollfd errors = {STDERR_FILENO, POLLOUT, 0};
  if (poll(&errors, 1, 100) > 0) {
    dprintf(STDERR_FILENO, "grapevine: can't run %s: %s\n", program, strerror(code));
  }
  _exit(code == ENOENT ? not_found : cannot_start);
}

static void close_files(int first, int last) {
  if (first > last) return;
#ifdef SYS_close_range
  if (syscall(SYS_close_range, first, last, 0) == 0) return;
#endif
  DIR *folder = opendir("/proc/self/fd");
  if (!folder) {
    for (long file = earlier(last, sysconf(_SC_OPEN_MAX)); file >= first; file--) close((int)file);
    return;
  }
  for (struct dirent *entry; (entry = readdir(folder));) {
    int file = atoi(entry->d_name);
    if (first <= file && file <= last && file != dirfd(folder)) close(file);
  }
  closedir(folder);
}

// If the node's sockets outlived it, peers would need seconds to detect its crash.
static void close_files_except(const int *kept) {
  int first = STDERR_FILENO + 1;
  for (; *kept >= 0; first = *kept++ + 1) close_files(first, *kept - 1);
  // gVisor refuses a higher number.
  close_files(first, INT_MAX);
}

// Has the kernel kill this process group while it closes the files of a dying node. The next leader
// starts within milliseconds, and a busy machine may not schedule the supervisor by then.
static void attach_lifeline(void) {
  fcntl(lifeline_file, F_SETOWN, -getpid());
  fcntl(lifeline_file, F_SETSIG, SIGKILL);
  fcntl(lifeline_file, F_SETFL, O_ASYNC);
  struct pollfd lifeline = {lifeline_file, POLLIN, 0};
  if (poll(&lifeline, 1, 0) > 0) _exit(cannot_start);
  close(lifeline_file);
}

_Noreturn static void execute(char *const *arguments, char *const *environment, pid_t supervisor) {
  setpgid(0, 0);
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != supervisor) _exit(cannot_start);
  attach_lifeline();
  close(control_file);
  for (int number = 1; number < NSIG; number++) signal(number, SIG_DFL);
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, NULL);
  execvpe(arguments[0], arguments, environment);
  fail(arguments[0]);
}

// Reaps all exited processes, and returns whether any are left.
static int reap(struct job *job) {
  int status;
  pid_t ended;
  while ((ended = waitpid(-1, &status, WNOHANG)) > 0) {
    if (ended == job->child) job->status = status;
  }
  return ended == 0;
}

static void stop(struct job *job) {
  if (job->kill_time != never) return;
  job->kill_time = now() + job->command->stop_nanoseconds;
  grapevine_signal_descendants(SIGTERM, job->child);
  kill(-job->child, SIGTERM);
  kill(-job->child, SIGCONT);
}

static void report(uint8_t event) { send(control_file, &event, 1, MSG_DONTWAIT | MSG_NOSIGNAL); }

static void expire_lease(struct job *job) {
  stop(job);
  job->kill_time = earlier(job->kill_time, job->lease_end + job->command->lease_stop_nanoseconds);
  job->lease_end = never;
  report(grapevine_lease_ended);
}

// Handles all pending control messages, and returns whether the socket is still open.
static int read_messages(struct job *job) {
  int64_t message;
  ssize_t size;
  while ((size = recv(control_file, &message, sizeof message, MSG_DONTWAIT)) == sizeof message) {
    if (message == grapevine_stop) {
      stop(job);
    } else if (message < grapevine_first_signal) {
      if (job->status == running) kill(job->child, (int)(grapevine_first_signal - message));
    } else if (job->lease_end != never) {
      job->lease_end = message == grapevine_end_lease ? earlier(job->lease_end, now()) : message;
    }
  }
  return size < 0 && errno == EAGAIN;
}

// Returns when the job has ended, or must be killed.
static void watch(struct job *job, int ends, int timer) {
  struct pollfd files[] = {{control_file, POLLIN, 0}, {ends, POLLIN, 0}, {timer, POLLIN, 0}};
  // After SIGTERM, wait for all descendants: a wrapper may exit before its worker.
  while (reap(job) && (job->status == running || job->kill_time != never) && read_messages(job)) {
    if (job->lease_end <= now()) expire_lease(job);
    if (job->kill_time <= now()) return;

    int64_t due = earlier(job->lease_end, job->kill_time);
    struct itimerspec limit = {.it_value = {due / second, due % second}};
    if (due != never && timerfd_settime(timer, TFD_TIMER_ABSTIME, &limit, NULL) != 0) return;
    if (poll(files, 3, -1) <= 0) continue;
    struct signalfd_siginfo buffer;
    if (files[1].revents && read(ends, &buffer, sizeof buffer) < 0) return;
  }
}

// Returns the wait status of the command's first process.
static int supervise(const struct grapevine_command *command, char *const *arguments,
                     char *const *environment) {
  prctl(PR_SET_NAME, "supervisor");
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  // The parent may have been paused since it checked the lease.
  if (command->lease_end <= now()) {
    report(grapevine_lease_ended);
    _exit(128 + SIGTERM);
  }

  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGCHLD);
  int ends = signalfd(-1, &signals, SFD_CLOEXEC);
  int timer = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC);
  pid_t supervisor = getpid(), child = ends < 0 || timer < 0 ? -1 : fork();
  if (child < 0) fail(arguments[0]);
  if (child == 0) execute(arguments, environment, supervisor);
  // The child may not have created its process group yet.
  setpgid(child, child);

  struct job job = {command, child, running, command->lease_end, never};
  watch(&job, ends, timer);
  int has_exited_by_itself = job.status != running && job.kill_time == never;
  if (reap(&job)) {
    kill(-child, SIGKILL);
    if (has_exited_by_itself) report(grapevine_leftovers_killed);
  }
  if (job.status == running) {
    // Daemons must not run on while a large child takes its time to exit.
    grapevine_signal_descendants(SIGKILL, child);
    waitpid(child, &job.status, 0);
  }
  return job.status;
}

pid_t grapevine_supervise(const struct grapevine_command *command, char *const *arguments,
                          char *const *environment, const int *kept_files) {
  pid_t guard = fork();
  if (guard != 0) return guard;

  sigset_t signals;
  sigfillset(&signals);
  sigprocmask(SIG_SETMASK, &signals, NULL);
  signal(SIGCHLD, SIG_DFL);
  // Signals aimed at the parent's terminal, process group or name must not reach these processes.
  setsid();
  prctl(PR_SET_NAME, "job-guard");
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  for (int file = 0; file <= STDERR_FILENO; file++) dup2(command->standard_files[file], file);
  close_files_except(kept_files);
  control_file = command->control;
  lifeline_file = command->lifeline;

  int status = 0;
  pid_t supervisor = fork();
  if (supervisor < 0) fail(arguments[0]);
  if (supervisor == 0) status = supervise(command, arguments, environment);
  if (supervisor > 0) waitpid(supervisor, &status, 0);
  grapevine_end_descendants();
  grapevine_exit_like(status);
}

int grapevine_memory_file(const void *bytes, size_t count) {
  int file = memfd_create("input", MFD_CLOEXEC);
  if (file < 0 || pwrite(file, bytes, count, 0) == (ssize_t)count) return file;
  close(file);
  return -1;
}
