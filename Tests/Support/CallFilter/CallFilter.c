#include "CallFilter.h"

#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

static const struct {
  const char *name;
  unsigned int number;
} known_calls[] = {
    {"accept4", SYS_accept4},   {"bind", SYS_bind},       {"listen", SYS_listen},
    {"recvmmsg", SYS_recvmmsg}, {"recvmsg", SYS_recvmsg}, {"sendmmsg", SYS_sendmmsg},
    {"sendmsg", SYS_sendmsg},
};

static int install(struct sock_filter *steps, unsigned short count) {
  struct sock_fprog program = {count, steps};
  if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0) return errno;
  long result = syscall(
      SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_TSYNC, &program);
  return result == 0 ? 0 : errno;
}

int call_filter_refuse(const char *call, int error) {
  for (size_t index = 0; index < sizeof known_calls / sizeof *known_calls; index++) {
    if (strcmp(known_calls[index].name, call) != 0) continue;
    struct sock_filter steps[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, known_calls[index].number, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | (unsigned int)error),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    return install(steps, sizeof steps / sizeof *steps);
  }
  return EINVAL;
}

int call_filter_refuse_family(int family, int error) {
  // The lower half of the first argument, on machines that have it first.
  struct sock_filter steps[] = {
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_socket, 0, 3),
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[0])),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, (unsigned int)family, 0, 1),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | (unsigned int)error),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
  };
  return install(steps, sizeof steps / sizeof *steps);
}
