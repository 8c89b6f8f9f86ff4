#ifndef CALL_FILTER_H
#define CALL_FILTER_H

// Has the kernel refuse system calls of this process, as service managers and container runtimes do.
// What is refused once stays so until the process ends, in all its threads.

/// Refuses a call such as "recvmmsg" with an error number; returns zero, or the number of the error
/// that prevented it. A name that is not known is EINVAL.
int call_filter_refuse(const char *call, int error);

/// Refuses sockets of an address family, as systemd's RestrictAddressFamilies= does; returns the
/// same.
int call_filter_refuse_family(int family, int error);

#endif
