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
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { control_file = 3, lifeline_file = 4, cannot_start = 126, not_found = 127, running = -1 };

static const int64_t never = INT64_MAX, second = 1000000000;

// A running command and its deadlines.
struct job {
  const struct grapevine_command *command;
  pid_t child;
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

_Noreturn static void execute(const struct grapevine_command *command, pid_t supervisor) {
  setpgid(0, 0);
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != supervisor) _exit(cannot_start);
  attach_lifeline();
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

static void stop(struct job *job) {
  if (job->kill_time != never) return;
  job->kill_time = now() + job->command->stop_nanoseconds;
  signal_group(job->child, SIGTERM);
  signal_group(job->child, SIGCONT);
}

static void report_expiry(void) { send(control_file, "", 1, MSG_DONTWAIT | MSG_NOSIGNAL); }

static void expire_lease(struct job *job) {
  stop(job);
  job->kill_time = earlier(job->kill_time, job->lease_end + job->command->lease_stop_nanoseconds);
  job->lease_end = never;
  report_expiry();
}

// Handles all pending control messages, and returns whether the socket is still open.
static int read_messages(struct job *job) {
  int64_t message;
  ssize_t size;
  while ((size = recv(control_file, &message, sizeof message, MSG_DONTWAIT)) == sizeof message) {
    if (message == grapevine_stop) {
      stop(job);
    } else if (job->lease_end != never) {
      job->lease_end = message == grapevine_end_lease ? earlier(job->lease_end, now()) : message;
    }
  }
  return size < 0 && errno == EAGAIN;
}

// Returns the child's exit status, or `running` if the caller must kill the child.
static int watch(struct job job, int ends, int timer) {
  struct pollfd files[] = {{control_file, POLLIN, 0}, {ends, POLLIN, 0}, {timer, POLLIN, 0}};
  for (int status = running;;) {
    reap(job.child, &status);
    // After SIGTERM, wait for the whole process group: a wrapper may exit before its worker.
    if (status != running && (job.kill_time == never || kill(-job.child, 0) != 0)) return status;
    if (!read_messages(&job)) return status;
    if (job.lease_end <= now()) expire_lease(&job);
    if (job.kill_time <= now()) return status;

    int64_t due = earlier(job.lease_end, job.kill_time);
    struct itimerspec limit = {.it_value = {due / second, due % second}};
    if (due != never && timerfd_settime(timer, TFD_TIMER_ABSTIME, &limit, NULL) != 0) return status;
    if (poll(files, 3, -1) <= 0) continue;
    struct signalfd_siginfo buffer;
    if (files[1].revents && read(ends, &buffer, sizeof buffer) < 0) return status;
  }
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
  int lifeline = command->lifeline == control_file ? dup(control_file) : command->lifeline;
  dup2(command->control, control_file);
  dup2(lifeline, lifeline_file);
  close_files_from(lifeline_file + 1);
  // The parent may have been paused since it checked the lease.
  if (command->lease_end <= now()) {
    report_expiry();
    _exit(128 + SIGTERM);
  }

  sigemptyset(&signals);
  sigaddset(&signals, SIGCHLD);
  int ends = signalfd(-1, &signals, SFD_CLOEXEC);
  int timer = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC);
  pid_t supervisor = getpid(), child = ends < 0 || timer < 0 ? -1 : fork();
  if (child < 0) fail(command->arguments[0]);
  if (child == 0) execute(command, supervisor);

  int status = watch((struct job){command, child, command->lease_end, never}, ends, timer);
  if (status == running) {
    kill(-child, SIGKILL);
    kill(child, SIGKILL);
    // Daemons must not run on while a large child takes its time to exit.
    kill_children();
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
