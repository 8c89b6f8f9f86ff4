// The signal handler. It is C because Swift can't guarantee that code is async-signal-safe.

#include "CGrapevineLinux.h"

#include <errno.h>
#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>

static pthread_once_t once = PTHREAD_ONCE_INIT;
/// Counts the set bits in `pending`.
static sem_t arrivals;
static atomic_uint pending;
static struct sigaction earlier_actions[32];

static void prepare(void) { sem_init(&arrivals, 0, 0); }

static void record(int signal) {
  int earlier_error = errno;
  unsigned bit = 1u << signal;
  if (!(atomic_fetch_or(&pending, bit) & bit)) sem_post(&arrivals);
  errno = earlier_error;
}

void grapevine_catch_signal(int signal) {
  pthread_once(&once, prepare);
  struct sigaction action = {.sa_handler = record, .sa_flags = SA_RESTART};
  sigaction(signal, &action, &earlier_actions[signal]);
}

void grapevine_restore_signal(int signal) { sigaction(signal, &earlier_actions[signal], NULL); }

int grapevine_wait_for_signal(void) {
  pthread_once(&once, prepare);
  while (sem_wait(&arrivals) != 0) {}
  int signal = __builtin_ctz(atomic_load(&pending));
  atomic_fetch_and(&pending, ~(1u << signal));
  return signal;
}
