// This target is in C because a Swift module `grapevine` would overwrite the build files of
// `Grapevine` where file names ignore case, as in a folder that a Mac shares with a container.

// In Sources/GrapevineCommand/Invocation.swift.
extern int grapevine_main(void);

int main(void) { return grapevine_main(); }
