#ifndef C_GRAPEVINE_LINUX_H
#define C_GRAPEVINE_LINUX_H

// Linux APIs that Swift's Glibc module lacks: headers that it omits, and functions that glibc
// declares only under _GNU_SOURCE, which that module doesn't define.

#include <poll.h>
#include <pthread.h>
#include <stddef.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <sys/uio.h>

/// The kernel's `struct mmsghdr`: one message of a batch and the number of bytes transferred.
struct grapevine_message {
  struct msghdr header;
  unsigned int length;
};

/// recvmmsg(2) without a timeout.
int grapevine_recvmmsg(int descriptor, struct grapevine_message *messages, unsigned int count, int flags);

/// sendmmsg(2).
int grapevine_sendmmsg(int descriptor, struct grapevine_message *messages, unsigned int count, int flags);

/// accept4(2).
int grapevine_accept4(int descriptor, struct sockaddr *address, socklen_t *length, int flags);

/// pidfd_open(2) for the calling process.
int grapevine_open_own_process(void);

/// pthread_setname_np(3) for the calling thread; returns an error number.
int grapevine_set_thread_name(const char *name);

/// Routes a signal below 32 to `grapevine_wait_for_signal`; not thread-safe.
void grapevine_catch_signal(int signal);

/// Restores a caught signal's previous action.
void grapevine_restore_signal(int signal);

/// Blocks until a caught signal arrives and returns it; only one thread may call this.
int grapevine_wait_for_signal(void);

#endif
