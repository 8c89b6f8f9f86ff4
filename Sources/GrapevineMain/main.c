// The entry point of `grapevine`. It is C because a Swift module `grapevine` would overwrite the
// build files of `Grapevine` on a case-insensitive file system, such as a Mac's shared folder.

// Defined in Sources/GrapevineCommand/Invocation.swift.
extern int grapevine_main(int count, char **words);

int main(int count, char **words) { return grapevine_main(count, words); }
