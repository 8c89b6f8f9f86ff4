// The entry point of `grapevine`. It is C because Swift's `CommandLine` is empty where /proc isn't
// mounted.

// Defined in Sources/GrapevineCommand/Invocation.swift.
extern int grapevine_main(int count, char **words);

int main(int count, char **words) { return grapevine_main(count, words); }
