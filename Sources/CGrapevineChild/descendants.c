#define _GNU_SOURCE
#include "descendants.h"

#include <dirent.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

enum { namespace_limit = 33 };

// A process in /proc, which may belong to an outer PID namespace.
struct process {
  // The parent's number in /proc.
  pid_t parent;
  // Its own numbers, from that in /proc to that in its innermost namespace.
  pid_t numbers[namespace_limit];
  int depth, is_descendant;
};

// Returns whether the process could be read.
static int read_process(const char *name, struct process *process) {
  char line[512];
  snprintf(line, sizeof line, "/proc/%s/status", name);
  FILE *file = fopen(line, "re");
  if (!file) return 0;
  *process = (struct process){.depth = 1};
  while (fgets(line, sizeof line, file)) {
    sscanf(line, "Pid: %d", &process->numbers[0]);
    sscanf(line, "PPid: %d", &process->parent);
    if (strncmp(line, "NSpid:", 6) != 0) continue;
    char *rest = line + 6;
    for (process->depth = 0; process->depth < namespace_limit; process->depth++) {
      if ((process->numbers[process->depth] = (pid_t)strtol(rest, &rest, 10)) == 0) break;
    }
    break;
  }
  fclose(file);
  return process->numbers[0] > 0;
}

static size_t list_processes(struct process **list) {
  size_t count = 0, room = 0;
  DIR *folder = opendir("/proc");
  for (struct dirent *entry; folder && (entry = readdir(folder));) {
    if (count == room) {
      struct process *larger = realloc(*list, (room = 2 * room + 64) * sizeof **list);
      if (!larger) break;
      *list = larger;
    }
    count += atoi(entry->d_name) > 0 && read_process(entry->d_name, *list + count);
  }
  if (folder) closedir(folder);
  return count;
}

static void mark_descendants(struct process *list, size_t count, pid_t parent) {
  for (struct process *process = list; process < list + count; process++) {
    if (process->parent != parent || process->is_descendant) continue;
    process->is_descendant = 1;
    mark_descendants(list, count, process->numbers[0]);
  }
}

void grapevine_signal_descendants(int number, pid_t spared) {
  struct process self, *list = NULL;
  if (!read_process("self", &self)) return;
  size_t count = list_processes(&list);
  mark_descendants(list, count, self.numbers[0]);
  for (size_t index = 0; index < count; index++) {
    pid_t target = list[index].numbers[self.depth - 1];
    if (!list[index].is_descendant || target <= 0 || getpgid(target) == spared) continue;
    kill(target, number);
    kill(target, SIGCONT);
  }
  free(list);
}

void grapevine_end_descendants(void) {
  for (pid_t ended; (ended = waitpid(-1, NULL, WNOHANG)) >= 0;) {
    if (ended > 0) continue;
    grapevine_signal_descendants(SIGKILL, -1);
    waitpid(-1, NULL, 0);
  }
}

void grapevine_exit_like(int status) {
  _exit(WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status));
}
