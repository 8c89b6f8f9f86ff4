// One Redis client of `eval peers`: it publishes its writes on a channel that all subscribe to.
#include "member.h"

#include <netinet/tcp.h>

static int publisher, subscriber;

static int dial(void) {
  struct sockaddr_in server = {AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}};
  int connection = check(socket(AF_INET, SOCK_STREAM, 0), "socket"), on = 1;
  check(connect(connection, (struct sockaddr *)&server, sizeof server), "connect");
  check(setsockopt(connection, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on), "setsockopt");
  watch(connection);
  return connection;
}

static void start(void) {
  publisher = dial();
  subscriber = dial();
}

static void connect_all(void) { dprintf(subscriber, "SUBSCRIBE v\r\n"); }

static void publish(int mark) {
  char command[32];
  check(write(publisher, command, sprintf(command, "PUBLISH v <%d>\r\n", mark)), "write");
}

// Finds the marks by their brackets, which Redis's own framing doesn't use.
static void receive(int socket) {
  static unsigned mark;
  char input[4096];
  int size = check(read(socket, input, sizeof input), "read");
  if (size == 0) errx(1, "the server has ended");
  if (socket != subscriber) return;
  for (char *byte = input; byte < input + size; byte++) {
    if (*byte == '>') record_mark(mark);
    mark = *byte == '<' ? 0 : 10 * mark + (*byte - '0');
  }
}
