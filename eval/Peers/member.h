// The commands and events that the C members of `eval peers` share; see PeerMember.swift.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <err.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

enum { member_limit = 256, event_limit = 2048 };

static int port, own_number, member_count, poller, event_count;
static bool has_mark[event_limit];
static struct event {
  long time;
  const char *words;
  int number;
} events[event_limit];

// Each member defines these.
static void start(void);
static void connect_all(void);
static void publish(int mark);
static void receive(int socket);

static int check(int result, const char *call) {
  if (result < 0) err(1, "%s", call);
  return result;
}

static void watch(int descriptor) {
  struct epoll_event event = {.events = EPOLLIN, .data.fd = descriptor};
  check(epoll_ctl(poller, EPOLL_CTL_ADD, descriptor, &event), "epoll_ctl");
}

static void record(const char *words, int number) {
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  if (event_count == event_limit) errx(1, "too many events");
  events[event_count++] = (struct event){now.tv_sec * 1000000 + now.tv_nsec / 1000, words, number};
}

static void record_mark(unsigned mark) {
  if (mark >= event_limit || has_mark[mark]) return;
  has_mark[mark] = true;
  record("has ", mark);
}

static void run_commands(void) {
  char input[4096];
  int size = check(read(STDIN_FILENO, input, sizeof input - 1), "read");
  if (size == 0) exit(0);
  input[size] = 0;
  for (char *line = strtok(input, "\n"); line; line = strtok(NULL, "\n")) {
    if (strncmp(line, "set ", 4) == 0) {
      publish(atoi(line + 4));
    } else if (sscanf(line, "expect %d", &member_count) == 1) {
      connect_all();
    } else if (strcmp(line, "report") == 0) {
      for (struct event *event = events; event < events + event_count; event++) {
        dprintf(STDOUT_FILENO, "%ld %s%d\n", event->time, event->words, event->number);
      }
      event_count = 0;
    }
  }
}

int main(int count, char **arguments) {
  if (count != 3 || sscanf(arguments[2], "node-%d", &own_number) != 1) {
    errx(2, "expected PORT node-NUMBER");
  }
  port = atoi(arguments[1]);
  poller = check(epoll_create1(0), "epoll_create1");
  watch(STDIN_FILENO);
  start();
  dprintf(STDOUT_FILENO, "0 ready node-%d none\n", own_number);
  for (struct epoll_event event;;) {
    if (epoll_wait(poller, &event, 1, -1) < 1) continue;
    if (event.data.fd == STDIN_FILENO) {
      run_commands();
    } else {
      receive(event.data.fd);
    }
  }
}
