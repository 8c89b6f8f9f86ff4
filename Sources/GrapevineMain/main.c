// The entry point of `grapevine`. It is C because Swift's `CommandLine` is empty where /proc isn't
// mounted.

// Defined in Sources/GrapevineCommand/Invocation.swift.
extern int grapevine_main(int count, char **words);

// Replaces the C library's function, which only libdispatch calls, for each of its threads. As root
// it would undo nice(1) for the commands that those threads start. For other users it would fail,
// and libdispatch would write that to the system log.
int setpriority(int kind, unsigned who, int niceness) { return 0; }

int main(int count, char **words) { return grapevine_main(count, words); }
