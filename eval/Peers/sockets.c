// One member of `eval peers` without a protocol, which shows what the kernel alone costs.
//
// A write is one UDP packet to each member, and nothing repairs a loss. Each member holds a TCP
// connection to the next one, and tells all others when it closes.
#include "member.h"

struct message {
  int is_exit, number;
};

static int datagrams, listener, observed;
static bool has_ended[member_limit + 1];

// All members use one port, each on its own loopback address.
static struct sockaddr_in address_of(int number) {
  return (struct sockaddr_in){AF_INET, htons(port), {htonl(0x7F020000 + number)}};
}

static int bound(int type) {
  struct sockaddr_in address = address_of(own_number);
  int result = check(socket(AF_INET, type, 0), "socket");
  check(bind(result, (struct sockaddr *)&address, sizeof address), "bind");
  return result;
}

static void start(void) {
  watch(datagrams = bound(SOCK_DGRAM));
  check(listen(listener = bound(SOCK_STREAM), 8), "listen");
  watch(listener);
  observed = own_number;
}

static void connect_all(void) {
  do observed = observed % member_count + 1;
  while (has_ended[observed]);
  struct sockaddr_in address = address_of(observed);
  int connection = check(socket(AF_INET, SOCK_STREAM, 0), "socket");
  check(connect(connection, (struct sockaddr *)&address, sizeof address), "connect");
  watch(connection);
}

static void send_to_all(struct message message) {
  static struct sockaddr_in addresses[member_limit];
  static struct mmsghdr packets[member_limit];
  struct iovec body = {&message, sizeof message};
  int count = 0;
  for (int number = 1; number <= member_count; number++) {
    if (number == own_number || has_ended[number]) continue;
    addresses[count] = address_of(number);
    packets[count].msg_hdr = (struct msghdr){&addresses[count], sizeof *addresses, &body, 1};
    count++;
  }
  check(sendmmsg(datagrams, packets, count, 0), "sendmmsg");
}

static void publish(int mark) { send_to_all((struct message){false, mark}); }

static void record_exit(unsigned number) {
  if (number > member_limit) return;
  has_ended[number] = true;
  record("down node-", number);
}

static void receive(int socket) {
  struct message message;
  if (socket == listener) {
    check(accept(listener, NULL, NULL), "accept");
  } else if (socket != datagrams) {
    record_exit(observed);
    send_to_all((struct message){true, observed});
    close(socket);
    connect_all();
  } else if (recv(datagrams, &message, sizeof message, 0) == sizeof message) {
    (message.is_exit ? record_exit : record_mark)(message.number);
  }
}
